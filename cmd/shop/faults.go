package main

import (
	"shop/internal/platform/fault"
)

// faultConfig lets a test or the demo make a process fail on purpose.
type faultConfig struct {
	Faults string `name:"faults-dir" env:"SHOP_FAULTS_DIR" placeholder:"DIR" help:"Folder in which fault points are armed, for tests and the demo; empty leaves them out."`
}

// check refuses to break a shop that takes real money.
func (c faultConfig) check(s stripeConfig) error {
	if c.Faults != "" && s.live() {
		return &configError{"SHOP_FAULTS_DIR", c.Faults, "with a live key nothing is made to fail on purpose; leave it unset", ""}
	}
	return nil
}

// enable lets what is armed in the folder strike in this process.
func (c faultConfig) enable(role string) error {
	if c.Faults == "" {
		return nil
	}
	folder, err := fault.OpenFolder(c.Faults, role)
	if err != nil {
		return err
	}
	fault.Enable(folder)
	return nil
}
