package stories

import (
	"strings"

	"github.com/a-h/templ"

	"shop/templates/ui"
)

// Story is one page in one state, drawn with canned data.
type Story struct {
	Name      string // lower-case words, unique within the group
	Group     string
	Component templ.Component
}

// Slug is the story's name in an address: "order-card-declined".
func (s Story) Slug() string { return ui.Slug(s.Group + " " + s.Name) }

// Mail says whether the story is a letter. Letters carry their styles on their
// elements, which the policy of the shop's own pages forbids.
func (s Story) Mail() bool { return strings.HasSuffix(s.Group, " mail") }

// StoryLink is an entry on the page that lists the stories.
type StoryLink struct{ Group, Name, URL string }

// All lists every page in every state.
func All() []Story { return AllWith("/_sim/js/v3/", "pk_test_story") }

// AllWith is Stories with the script of the card form and its key, so that
// the pages on which somebody pays show the form that is in use.
func AllWith(stripeJS, publishableKey string) []Story {
	told := teller{stripeJS: stripeJS, key: publishableKey}
	var all []Story
	all = append(all, told.shopStories()...)
	all = append(all, told.orderStories()...)
	all = append(all, errorStories()...)
	all = append(all, overviewStories()...)
	all = append(all, labStories()...)
	all = append(all, adminStories()...)
	all = append(all, operationStories()...)
	all = append(all, listStories()...)
	all = append(all, ledgerStories()...)
	all = append(all, logStories()...)
	all = append(all, peopleStories()...)
	all = append(all, endedBulkStories()...)
	all = append(all, apiStories()...)
	return append(all, receiptStories()...)
}

// StoryLinks are the entries for StoriesPage when each story is served at
// prefix + its slug, such as "/dev/stories/" + "order-paid".
func StoryLinks(prefix string) []StoryLink {
	var links []StoryLink
	for _, s := range All() {
		links = append(links, StoryLink{Group: s.Group, Name: s.Name, URL: prefix + s.Slug()})
	}
	return links
}

// teller tells the stories in which somebody pays.
type teller struct{ stripeJS, key string }

type storyGroup struct {
	Name    string
	Stories []StoryLink
}

// groupStories puts neighbours of one group together, in the order given.
func groupStories(links []StoryLink) []storyGroup {
	var groups []storyGroup
	for _, l := range links {
		if n := len(groups); n == 0 || groups[n-1].Name != l.Group {
			groups = append(groups, storyGroup{Name: l.Group})
		}
		last := &groups[len(groups)-1]
		last.Stories = append(last.Stories, l)
	}
	return groups
}
