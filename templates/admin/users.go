package admin

import (
	"time"

	"shop/templates/ui"
)

// UserRow is somebody who has an account.
type UserRow struct {
	ID           string
	Email        string
	Name         string
	Role         string
	Active       bool
	SecondFactor bool
	Self         bool // the one who looks
	LastSignIn   time.Time
	ActionID     string // of the form that changes it, minted with the page
}

// UsersView lists who may come in.
type UsersView struct {
	Shell
	Now          time.Time
	Rows         []UserRow
	MayChange    bool
	AsksPassword bool   // before a change is done
	ActionID     string // of the form that lets somebody in, minted with the page
	Notice       ui.Notice
	Typed        UserForm
	// NewName and NewPassword are shown once, to the admin who made the account.
	NewName, NewPassword string
}

// UserForm is a form on the page of people as it was typed, after it was refused.
type UserForm struct {
	ID                        string // of the account that it changes; empty when it lets somebody in
	Email, Name, Role, Reason string
}

// typed is what was typed into the form of an account, or into that of somebody new
// when id is empty.
func (v UsersView) typed(id string) UserForm {
	if v.Typed.ID != id {
		return UserForm{}
	}
	return v.Typed
}

// APIKeyRow is a key of a program.
type APIKeyRow struct {
	ID       string
	Merchant string
	Hint     string // the last characters of the secret
	ReadOnly bool
	MadeAt   time.Time
	UsedAt   time.Time // zero when it was never used
	Revoked  bool
}

// APIKeysView lists the keys of programs.
type APIKeysView struct {
	Shell
	Now          time.Time
	Rows         []APIKeyRow
	MayChange    bool
	AsksPassword bool   // before a key is made
	ActionID     string // of the form that makes a key, minted with the page
	Limited      bool   // large amounts take a second person at the dashboard
	OlderURL     string // empty on the last page
	Notice       ui.Notice
	NewSecret    string // shown once, to the admin who made the key
	// Merchant, ReadOnly and Reason are the form as it was typed, after it was refused.
	Merchant string
	ReadOnly bool
	Reason   string
}
