// Package models checks the design of the charge, refund, create and event protocols, which once/DESIGN.md describes.
// It has only tests. They need no database, and make test-slow runs them. To read their output:
//
//	go -C once test -tags slow -v -timeout 30m ./internal/models
//
// A model is a small state machine that stands for Stripe, our database and our workers. A move is one thing that can
// happen next, such as a request, a crash or a restore of the database. Each test tries the moves in every possible
// order, and asserts that none leads to a violation, such as a second charge.
//
// A safeguard is one rule of a protocol. The test then removes each safeguard in turn, asserts that a violation
// follows, and prints the shortest story that leads to it. Read that story to learn why the rule exists.
//
// # What the models do not show
//
// The models check the design, not the code. They import nothing from the library, so they still pass if the library
// departs from the design. The tests of package oncestripe check the code.
//
// They check that nothing bad happens, but not that work ever finishes. They are bounded: each has one payment, refund
// or object, and at most two workers. They take Stripe's behavior as an assumption, and each file begins with what its
// model assumes and leaves out.
//
// # Changing a protocol
//
// Change the model first. Give a new rule a safeguard constant and list it in the model's test, which then shows that
// the rule is needed. Every state stays in memory, and each new field multiplies the number of states, so keep fields
// small and reset them to zero once they no longer matter.
package models
