package app

import (
	"errors"

	"shop/internal/effects"
)

// This file is where you connect an effect of your own to the shop. See "Add an effect" in CONTRIBUTING.md.

// EffectsConfig has the settings of the added effects. Web processes, workers and shop verify all read it.
type EffectsConfig struct {
}

// Validate checks the settings.
func (c EffectsConfig) Validate() error {
	var errs []error
	return errors.Join(errs...)
}

// addedRoutes returns the routes of the added effects.
func (c EffectsConfig) addedRoutes() (routes []effects.Route) {
	return routes
}

// registerEffects adds the handlers of the added effects to a worker's p.ops.
func (p *process) registerEffects(c EffectsConfig) {
}
