package admin

import (
	"time"

	"shop/templates/ui"
)

var roles = []string{"viewer", "operator", "admin"}

// UserRow is a dashboard user.
type UserRow struct {
	ID           string
	Email        string
	Name         string
	Role         string
	Active       bool
	SecondFactor bool
	Self         bool // the current user
	LastSignIn   time.Time
	ActionID     string
}

// UsersView is the data of UsersPage.
type UsersView struct {
	Shell
	Now            time.Time
	Rows           []UserRow
	CanEdit        bool
	RequiresReauth bool
	ActionID       string
	DualApproval   bool // users are managed from the CLI
	Notice         ui.Notice
	Submitted      UserForm

	NewName, NewPassword string // shown once, after creating a user or resetting a password
}

// UserForm holds the values of a rejected form. ID is empty for the form that adds a user.
type UserForm struct {
	ID                        string
	Email, Name, Role, Reason string
}

// submitted returns the values to restore in the form with the given ID.
func (v UsersView) submitted(id string) UserForm {
	if v.Submitted.ID != id {
		return UserForm{}
	}
	return v.Submitted
}

// APIKeyRow is an API key.
type APIKeyRow struct {
	ID        string
	Merchant  string
	Hint      string // last characters of the secret
	ReadOnly  bool
	CreatedAt time.Time
	UsedAt    time.Time // zero if never used
	Revoked   bool
}

// APIKeysView is the data of APIKeysPage.
type APIKeysView struct {
	Shell
	Now            time.Time
	Rows           []APIKeyRow
	CanEdit        bool
	RequiresReauth bool
	ActionID       string
	DualApproval   bool // read-write keys are managed from the CLI
	NextURL        string
	Notice         ui.Notice
	NewSecret      string // shown once, after creating a key

	// Values of a rejected form.
	Merchant string
	ReadOnly bool
	Reason   string
}
