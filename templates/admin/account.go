package admin

import "shop/templates/ui"

// SignInState says why the sign-in page is shown.
type SignInState string

// The states of the sign-in page.
const (
	SignInNeeded      SignInState = "needed"
	SignInLinkUsed    SignInState = "used"
	SignInLinkExpired SignInState = "expired"
	SignInCode        SignInState = "code" // the password was right, the code comes next
)

// SignInView is the page for those who are not signed in.
type SignInView struct {
	Shell
	State  SignInState
	Notice ui.Notice // what was wrong with the last try
	Email  string    // as it was typed
	Next   string    // where to go afterwards, an address under /admin
}

// AccountView is the page about oneself.
type AccountView struct {
	Shell
	Email         string
	HasPassword   bool
	HasApp        bool
	RecoveryLeft  int
	Notice        ui.Notice
	Errors        []ui.FieldError
	RecoveryCodes []string // shown once, right after the app was set up

	// PasswordForm, AppForm and SignOutForm are the ids of the forms, minted with the page.
	PasswordForm, AppForm, SignOutForm string
}

func (v AccountView) errorFor(field string) string { return messageFor(v.Errors, field) }

// TOTPView sets up an authenticator app.
type TOTPView struct {
	Shell
	Picture string // of the QR code, a data: address
	Secret  string // to type where there is no camera
	Problem string

	ActionID string // of the form, minted with the page
}

// ReauthView asks for the password before a form is done.
type ReauthView struct {
	Shell
	URL     string // of the form
	What    string // it does, "Give the role admin to"
	Whom    string
	Email   string // of the account, for password managers
	Typed   []HiddenField
	Problem string // what was wrong with the last try
}

// HiddenField is a field of a form as it was sent.
type HiddenField struct{ Name, Value string }
