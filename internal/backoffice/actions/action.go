// Package actions is what a person may do to an operation: which actions are
// safe now and why the others are not, and doing one exactly once, with its
// reason and with what was there before and after, in one transaction.
//
// No action invents a repair of its own. It makes the operation due, so that it
// goes through the same fenced door as ever, or it writes what a worker would
// have written. Nothing here calls a provider or a mail server.
package actions

import (
	"slices"

	"shop/internal/backoffice/auth"
	"shop/internal/operations"
	"shop/internal/platform/money"
)

// Name names an action in addresses, forms and the audit log.
type Name string

// The actions.
const (
	Replay        Name = "replay"         // deliver it again under the same key
	LookUp        Name = "look_up"        // ask the provider what became of it
	Release       Name = "release"        // take the lease from a holder that let it pass
	GiveUp        Name = "give_up"        // end it with an outcome
	Refund        Name = "refund"         // give money of the payment back
	Capture       Name = "capture"        // take money that is held
	Void          Name = "void"           // release money that is held
	GiveBack      Name = "give_back"      // give money back that no order asked for
	ResendReceipt Name = "resend_receipt" // send the letter once more
	Recheck       Name = "recheck"        // look again at what an event is about
	Redeliver     Name = "redeliver"      // send a webhook once more
	Publish       Name = "publish"        // publish an outbox message again
)

// All lists the actions on an operation in the order in which pages show them.
var All = []Name{Replay, LookUp, Release, GiveUp, Capture, Void, Refund, GiveBack, ResendReceipt, Recheck, Redeliver}

// Action is one thing that can, or cannot, be done to an operation now.
type Action struct {
	Name         Name
	Label        string // of the button
	WhatItWillDo string // in whole sentences
	Allowed      bool
	WhyNot       string // when it is not allowed
	// Moves is the most that it may move, now or when a worker gets to it; zero
	// when it moves no money.
	Moves money.Money
	// TakesAmount: the form has a field "amount"; empty is all of Moves.
	TakesAmount bool
	// Outcomes are what the field "outcome" may be; empty when there is no such field.
	Outcomes []operations.Outcome
	// Final: it cannot be undone, so the form asks twice.
	Final bool
	// SecondPerson: somebody else has to approve it if all of Moves is moved.
	SecondPerson bool
	// Alone is how much is moved at once all the same, when the form takes an
	// amount; zero when any amount has to be approved.
	Alone money.Money
}

// Find returns the action with a name; false when there is none.
func Find(all []Action, name Name) (Action, bool) {
	i := slices.IndexFunc(all, func(a Action) bool { return a.Name == name })
	if i < 0 {
		return Action{}, false
	}
	return all[i], true
}

// needed is the role that an action needs.
func needed(Name) auth.Role { return auth.Operator }
