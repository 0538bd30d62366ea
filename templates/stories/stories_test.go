package stories

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/PuerkitoBio/goquery"
	"github.com/a-h/templ"
	"github.com/stretchr/testify/require"
	"golang.org/x/net/html"
)

var (
	testCard    = sampleCard("/stripe.js", "pk_test_1")
	testStories = All(testCard.StripeJS, testCard.PublishableKey)
)

// render parses a component with scripting disabled, so that noscript content is part of the document.
func render(t *testing.T, c templ.Component) *goquery.Document {
	t.Helper()
	var b bytes.Buffer
	require.NoError(t, c.Render(t.Context(), &b))
	root, err := html.ParseWithOptions(&b, html.ParseOptionEnableScripting(false))
	require.NoError(t, err)
	return goquery.NewDocumentFromNode(root)
}

func renderStory(t *testing.T, slug string) *goquery.Document {
	t.Helper()
	i := slices.IndexFunc(testStories, func(s Story) bool { return s.Path() == "/dev/stories/"+slug })
	require.NotEqual(t, -1, i, "unknown story %s", slug)
	return render(t, testStories[i].Component)
}

func eachStory(t *testing.T, check func(*testing.T, Story, *goquery.Document)) {
	for _, s := range testStories {
		t.Run(s.Group+" "+s.Name, func(t *testing.T) { check(t, s, render(t, s.Component)) })
	}
}

// requireCount asserts that each selector matches exactly n elements.
func requireCount(t *testing.T, doc *goquery.Document, n int, selectors ...string) {
	t.Helper()
	for _, selector := range selectors {
		require.Equal(t, n, doc.Find(selector).Length(), selector)
	}
}

func TestStories_DocumentStructure(t *testing.T) {
	t.Parallel()
	eachStory(t, func(t *testing.T, s Story, doc *goquery.Document) {
		require.Equal(t, html.DoctypeNode, doc.Nodes[0].FirstChild.Type)
		require.NotEmpty(t, doc.Find("head title").Text())
		requireCount(t, doc, 1, "h1", "html[lang=en]", "meta[name=viewport]", `meta[content="light dark"][name^=color]`)
		requireCount(t, doc, 0, "img:not([alt])", "img:not([width])")
		if !s.IsEmail() {
			requireCount(t, doc, 1, "main#main", `body > a[href="#main"]`, "body > header", "body > footer")
		}
	})
}

func TestStories_ControlsHaveLabels(t *testing.T) {
	t.Parallel()
	eachStory(t, func(t *testing.T, _ Story, doc *goquery.Document) {
		for _, input := range doc.Find("input, select, textarea").Not("[type=hidden], label *").EachIter() {
			requireCount(t, doc, 1, fmt.Sprintf("label[for=%q]", input.AttrOr("id", "")))
		}
		for _, control := range doc.Find("button, a").Not("[aria-label], [aria-hidden]").EachIter() {
			require.NotEmpty(t, strings.TrimSpace(control.Text()), "unlabeled %s", goquery.NodeName(control))
		}
	})
}

func TestStories_IDsAreUniqueAndReferencesResolve(t *testing.T) {
	t.Parallel()
	eachStory(t, func(t *testing.T, _ Story, doc *goquery.Document) {
		for _, name := range []string{"id", "aria-labelledby", "aria-describedby"} {
			for _, e := range doc.Find("[" + name + "]").EachIter() {
				requireCount(t, doc, 1, fmt.Sprintf("[id=%q]", e.AttrOr(name, "")))
			}
		}
		for _, link := range doc.Find(`a[href^="#"]`).EachIter() {
			requireCount(t, doc, 1, link.AttrOr("href", ""))
		}
	})
}

func TestStories_LivePagesUpdateAllBadges(t *testing.T) {
	t.Parallel()
	eachStory(t, func(t *testing.T, _ Story, doc *goquery.Document) {
		if doc.Find("main [data-live]").Length() > 0 {
			require.Empty(t, doc.Find("main .badge").Not("[data-live] *").Text())
		}
	})
}

// The Content Security Policy blocks inline scripts and styles. This test also fails if hostileText is not escaped.
func TestStories_NoInlineScriptsOrStyles(t *testing.T) {
	t.Parallel()
	hostilePages := 0
	eachStory(t, func(t *testing.T, s Story, doc *goquery.Document) {
		if strings.Contains(doc.Text(), "<script>alert(1)") {
			hostilePages++
		}
		if s.IsEmail() {
			requireCount(t, doc, 0, "script", "img", "link")
		} else {
			requireCount(t, doc, 0, "style", "[style]", "script:not([src])")
			require.Empty(t, doc.Find("script").Text())
		}
		for _, e := range doc.Find("*").Nodes {
			for _, a := range e.Attr {
				require.False(t, strings.HasPrefix(a.Key, "on"), "event handler %s on %s", a.Key, e.Data)
				require.NotContains(t, strings.ToLower(a.Val), "javascript:")
			}
		}
	})
	require.GreaterOrEqual(t, hostilePages, 8)
}
