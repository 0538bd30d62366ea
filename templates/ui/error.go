package ui

import "cmp"

// ErrorView is the data of an error page.
type ErrorView struct {
	Shell
	Status    int
	Text      string // defaults to advice for Status
	RequestID string
	BackURL   string // defaults to the catalog
	BackLabel string
}

var errorTexts = map[int]struct{ title, text string }{
	400: {"Invalid request", "Nothing was changed. Check your input and try again."},
	401: {"Sign-in required", "Sign in to view this page."},
	403: {"Access denied", "Contact an administrator if you need access."},
	404: {"Page not found", "Check the URL and try again."},
	405: {"Method not allowed", "This page does not support that request."},
	409: {"Conflicting change", "This item has changed. Reload the page to see its current state."},
	413: {"Request too large", "Nothing was changed."},
	422: {"Invalid input", "Nothing was changed. Check your input and try again."},
	429: {"Too many requests", "Wait a minute and try again."},
	500: {"Something went wrong", "If you were making a payment, check your order before paying again."},
	503: {"Temporarily unavailable", "Try again in a moment."},
}

// Heading returns the title for Status.
func (v ErrorView) Heading() string {
	return cmp.Or(errorTexts[v.Status].title, "Request failed")
}

func (v ErrorView) text() string {
	return cmp.Or(v.Text, errorTexts[v.Status].text, "Nothing was changed. Try again.")
}
