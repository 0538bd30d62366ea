package auth

import "slices"

// Role says what somebody may do at the dashboard. Each covers those before it.
type Role string

// The roles.
const (
	Viewer   Role = "viewer"   // sees everything, changes nothing
	Operator Role = "operator" // puts operations right
	Admin    Role = "admin"    // lets people and programs in
)

// Roles lists the roles, from the least to the most.
var Roles = []Role{Viewer, Operator, Admin}

// Covers says whether a role may do what needs another.
func (r Role) Covers(needed Role) bool {
	have := slices.Index(Roles, r)
	return have >= 0 && have >= slices.Index(Roles, needed)
}

// Actor is somebody who does something, as it is written down.
type Actor struct {
	ID   string // usr_…, or CommandLine
	Name string
	Role Role
}

// CommandLine is the id of whoever acts on the command line.
const CommandLine = "command-line"
