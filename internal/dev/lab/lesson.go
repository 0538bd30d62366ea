// Package lab runs the experiments that the pattern's textbooks only
// describe, live: a private local Stripe, a real PostgreSQL, and beside each
// other what most people write first and what charges once.
package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// Lesson is one experiment.
type Lesson struct {
	Name     string // as in `shop lab NAME`
	Title    string
	Question string // what it asks
	Columns  []string
	Why      string
	seen     func([]Variant) string // what was seen, with its numbers
	variants []variant
}

// variant is one way to do it.
type variant struct {
	name string
	good bool
	run  func(ctx context.Context, s *stage, t *tape) error
}

// All are the experiments in the order in which they are best read.
var All = []Lesson{retries, delivery, crash, claim, outbox, randomKey, amount, forgotten, fencing, storm}

// Find returns the lesson with a name.
func Find(name string) (Lesson, error) {
	i := slices.IndexFunc(All, func(l Lesson) bool { return l.Name == name })
	if i < 0 {
		var names []string
		for _, l := range All {
			names = append(names, l.Name)
		}
		return Lesson{}, fmt.Errorf("there is no experiment %q; there are %s and bench", name, strings.Join(names, ", "))
	}
	return All[i], nil
}

// Result is what an experiment showed.
type Result struct {
	Name     string    `json:"name"`
	Title    string    `json:"title"`
	Question string    `json:"question"`
	Columns  []string  `json:"columns"`
	Variants []Variant `json:"variants"`
	Seen     string    `json:"seen"`
	Why      string    `json:"why"`
	Seconds  float64   `json:"seconds"`
}

// Variant is what one way of doing it led to.
type Variant struct {
	Name    string
	Good    bool // the way that this program does it
	Numbers map[string]int64
	// Replayed is the charge that each replay was answered with: the same ones again.
	Replayed []string
	Steps    []Step
}

// MarshalJSON puts the numbers beside the name, where a reader looks for them.
func (v Variant) MarshalJSON() ([]byte, error) {
	flat := map[string]any{"name": v.Name, "good": v.Good, "steps": v.Steps, "replayed": append([]string{}, v.Replayed...)}
	for name, n := range v.Numbers {
		flat[name] = n
	}
	return json.Marshal(flat)
}

// Step is a moment on the timeline of a variant.
type Step struct {
	AtMS int64  `json:"at_ms"` // since the variant began
	Lane string `json:"lane"`  // who did it: "client", "Stripe", "worker 2"
	Kind string `json:"kind"`  // "", "effect", "bad" or "good"
	Text string `json:"text"`
}

// tape records a variant while it runs.
type tape struct {
	mu       sync.Mutex
	began    time.Time
	numbers  map[string]int64
	replayed []string
	steps    []Step
}

// The kinds of a step.
const (
	plain  = ""
	effect = "effect" // money moved
	bad    = "bad"
	good   = "good"
)

// mostSteps keeps a timeline readable.
const mostSteps = 40

func (t *tape) step(lane, kind, format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.steps) < mostSteps {
		t.steps = append(t.steps, Step{AtMS: time.Since(t.began).Milliseconds(), Lane: lane, Kind: kind, Text: fmt.Sprintf(format, args...)})
	}
}

func (t *tape) add(name string, n int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.numbers[name] += n
}

// run does an experiment on a stage.
func (l Lesson) run(ctx context.Context, s *stage) (Result, error) {
	began := time.Now()
	r := Result{Name: l.Name, Title: l.Title, Question: l.Question, Columns: l.Columns, Why: l.Why}
	for _, v := range l.variants {
		if err := s.clear(ctx); err != nil {
			return Result{}, err
		}
		t := &tape{began: time.Now(), numbers: map[string]int64{}}
		if err := v.run(ctx, s, t); err != nil {
			return Result{}, fmt.Errorf("running %s, %s: %w", l.Name, v.name, err)
		}
		if err := s.count(ctx, t); err != nil {
			return Result{}, err
		}
		out := Variant{Name: v.name, Good: v.good, Numbers: map[string]int64{}, Replayed: t.replayed, Steps: t.steps}
		for _, c := range l.Columns {
			out.Numbers[c] = t.numbers[c]
		}
		r.Variants = append(r.Variants, out)
	}
	r.Seen = l.seen(r.Variants)
	r.Seconds = float64(time.Since(began).Round(time.Millisecond)) / float64(time.Second)
	return r, nil
}
