//go:build slow

package models

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// A safeguard names one rule of a protocol, in words that can follow "without".
type safeguard string

// nothing is what is removed from a protocol to check it as designed.
const nothing safeguard = ""

// A visitor receives one possible move: the state after it, and the subject and predicate of a sentence that tells it.
// The two are joined only when a story is printed, because the search makes many millions of moves.
type visitor[S any] func(after S, who, does string)

// A state is everything that a model knows at one moment. The zero value is the initial state. States are passed by
// value, so a method that changes its receiver changes only its own copy.
type state[S any] interface {
	comparable

	// moves calls next for everything that can happen in this state, always in the same order, if the protocol lacks
	// the removed safeguard.
	moves(removed safeguard, next visitor[S])

	// violation says what is wrong in this state, or returns "" if nothing is.
	violation() string

	// summary gives the facts that a reader needs to follow a story.
	summary() string
}

// check asserts that the protocol that S models is safe, and that it is unsafe without any one of its safeguards.
// Its callers are not parallel tests, so that only one search is in memory at a time.
func check[S state[S]](t *testing.T, safeguards ...safeguard) {
	t.Run("with every safeguard", func(t *testing.T) {
		states, story := explore[S](nothing)
		if story != "" {
			t.Fatalf("the protocol is unsafe:\n%s", story)
		}
		t.Logf("safe in all %d states", states)
	})
	for _, removed := range safeguards {
		t.Run("without "+string(removed), func(t *testing.T) {
			states, story := explore[S](removed)
			if story == "" {
				t.Fatalf("safe in all %d states: the safeguard is needless, or the model lacks a failure", states)
			}
			t.Logf("unsafe as expected, after %d states:\n%s", states, story)
		})
	}
}

// An origin says how the search first reached a state: from which state, and by which of that state's moves. States
// are numbered in the order in which they were found, and both numbers start at 0.
type origin struct{ parent, move int32 }

// explore visits every reachable state, or stops at the first violation. It returns the number of states that it has
// found, and the violation's story or "". The search is breadth first, so there is no shorter story.
func explore[S state[S]](removed safeguard) (states int, story string) {
	runtime.GC() // Free the previous search's states before this one grows.

	var initial S
	seen := map[S]struct{}{initial: {}}
	queue := []S{initial}
	origins := []origin{{}}

	var current, move int32
	enqueue := func(after S, _, _ string) {
		if _, ok := seen[after]; !ok {
			seen[after] = struct{}{}
			queue = append(queue, after)
			origins = append(origins, origin{current, move})
		}
		move++
	}
	for ; len(queue) > 0; current++ {
		s := queue[0]
		if s.violation() != "" {
			return len(seen), tell[S](removed, pathTo(current, origins))
		}
		queue, move = queue[1:], 0
		s.moves(removed, enqueue)
	}
	return len(seen), ""
}

// pathTo returns the numbers of the moves that lead from the initial state to state n.
func pathTo(n int32, origins []origin) []int32 {
	var path []int32
	for ; n != 0; n = origins[n].parent {
		path = append(path, origins[n].move)
	}
	slices.Reverse(path)
	return path
}

// tell plays a path from the initial state, and returns a sentence for each move. It adds the state's summary
// whenever a move changes it, and ends with the violation.
func tell[S state[S]](removed safeguard, path []int32) string {
	var story strings.Builder
	var s S
	for i, chosen := range path {
		before, move := s, int32(0)
		before.moves(removed, func(after S, who, does string) {
			if move == chosen {
				s = after
				fmt.Fprintf(&story, "%2d. %s %s.\n", i+1, who, does)
			}
			move++
		})
		if s.summary() != before.summary() {
			fmt.Fprintf(&story, "      (%s)\n", s.summary())
		}
	}
	return story.String() + "Violation: " + s.violation() + "."
}
