// Package stories renders each page state with sample data. The stories are served at /dev/stories in development,
// and tests check them for accessibility and escaping.
package stories

import (
	"slices"
	"strings"
	"time"

	"github.com/a-h/templ"

	"shop/internal/platform/money"
	"shop/templates/ui"
)

// Story is a page in one state.
type Story struct {
	Name      string // unique within Group
	Group     string
	Component templ.Component
}

// Path returns the URL path at which the story is served.
func (s Story) Path() string { return "/dev/stories/" + ui.Slug(s.Group+" "+s.Name) }

// IsEmail reports whether the story is an email, which needs a Content Security Policy that allows inline styles.
func (s Story) IsEmail() bool { return s.Group == "Email" }

// All returns every story, ordered by group. Card forms use the given Stripe.js URL and publishable key.
func All(stripeJS, publishableKey string) []Story {
	card := sampleCard(stripeJS, publishableKey)
	return slices.Concat(
		catalogStories(), checkoutStories(card), orderStories(card), emailStories(), referenceStories(),
		overviewStories(), operationStories(), actionStories(), accessStories(), labStories(),
	)
}

func byGroup(stories []Story) (groups [][]Story) {
	for i, s := range stories {
		if i == 0 || s.Group != stories[i-1].Group {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], s)
	}
	return groups
}

var storyNow = time.Date(2026, time.November, 30, 18, 53, 0, 0, time.UTC)

// hostileText exercises escaping and layout with markup, quotes, bidirectional text, emoji and a very long word.
var hostileText = `<script>alert(1)</script>" onload="x" مقلاة ` + "\u202e🍳 " + strings.Repeat("W", 120)

func usd(cents int64) money.Money { return money.Money{Amount: cents, Currency: "usd"} }

func fieldError(field, message string) ui.FieldError {
	return ui.FieldError{Field: field, Message: message}
}
