//go:build slow

package e2e

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// axeCore is the checker of accessibility by Deque, as npm has it; its licence lies beside it.
//
//go:embed testdata/axe-core/axe.min.js
var axeCore string

// axeRun returns what axe-core finds wrong with a part of the page. Documents in
// frames are pages of others or letters, with policies of their own.
const axeRun = `(async (part, options) => {
	if (Array.isArray(part) && part.some(e => !e.isConnected)) return "null";
	for (const a of document.getAnimations()) try { a.finish(); } catch { a.cancel(); }
	const { violations, passes } = await axe.run(part, { iframes: false, preload: false, resultTypes: ["violations"], ...options });
	if (part === document && passes.length + violations.length === 0) return JSON.stringify(["axe-core has checked nothing"]);
	return JSON.stringify(violations.map(v => "axe-core, " + v.id + ", " + v.help + ": " + v.nodes.slice(0, 3).map(n => n.html.replace(/\s+/g, " ").slice(0, 160)).join(" and ")));
})(%s, %s)`

// textKinds returns the kinds of text on the page and keeps one of each in
// window.textKinds. Texts are of one kind when they are painted alike, on grounds that are.
const textKinds = `(() => {
	for (const a of document.getAnimations()) try { a.finish(); } catch { a.cancel(); }
	const kinds = window.textKinds = new Map(), grounds = new Map([[null, ""]]), texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
	const ground = e => {
		if (!grounds.has(e)) {
			const s = getComputedStyle(e), own = [s.color, s.backgroundColor, s.backgroundImage, s.opacity, s.position, s.filter, s.mixBlendMode].join();
			const under = ground(e.parentElement);
			grounds.set(e, under.endsWith(own + ";") ? under : under + own + ";");
		}
		return grounds.get(e);
	};
	while (texts.nextNode()) {
		const e = texts.currentNode.parentElement;
		if (!texts.currentNode.data.trim() || !e.checkVisibility()) continue;
		const s = getComputedStyle(e), link = e.closest("a");
		const kind = [innerWidth, e.tagName, e.className, s.fontSize, s.fontWeight, s.textShadow, link && getComputedStyle(link).textDecorationLine, ground(e)].join();
		kinds.has(kind) || kinds.set(kind, link || e);
	}
	return JSON.stringify([...kinds.keys()]);
})()`

// rightKinds are the kinds of text with which axe-core found nothing wrong, on any page.
var rightKinds sync.Map

// axe returns what axe-core finds wrong with a part of the open page; nil when a live
// page has put something else in its place meanwhile.
func (b *tab) axe(part, options string) (wrong []string) {
	b.t.Helper()
	if b.eval("Boolean(window.axe)") != "true" {
		_, err := inPage(b, chromedp.Evaluate[string]("(() => {"+axeCore+`;return ""})()`))
		require.NoError(b.t, err, "loading axe-core")
	}
	found, err := inPage(b, chromedp.Evaluate[string](fmt.Sprintf(axeRun, part, options), chromedp.EvalAwaitPromise))
	require.NoError(b.t, err, "running axe-core")
	require.NoError(b.t, json.Unmarshal([]byte(found), &wrong), found)
	return wrong
}

// audit lets axe-core look at the open page as it stands. What it does with colours takes
// most of its time, so it is asked about one text of each kind, on the first page that has
// it; the inspection works out the contrast of all. The other rules run by day only.
func (b *tab) audit(scheme string) []string {
	b.t.Helper()
	wrong := b.colours()
	if scheme == "light" {
		wrong = append(wrong, b.axe("document", `{ rules: { "color-contrast": { enabled: false } } }`)...)
	}
	return wrong
}

// colours lets axe-core look at the kinds of text that it has not seen yet.
func (b *tab) colours() []string {
	b.t.Helper()
	for range 10 {
		var kinds []string
		found := b.eval(textKinds)
		require.NoError(b.t, json.Unmarshal([]byte(found), &kinds), found)
		kinds = slices.DeleteFunc(kinds, func(kind string) bool { _, right := rightKinds.Load(kind); return right })
		if len(kinds) == 0 {
			return nil
		}
		list, err := json.Marshal(kinds)
		require.NoError(b.t, err)
		wrong := b.axe(fmt.Sprintf("%s.map(kind => textKinds.get(kind))", list), `{ runOnly: ["color-contrast", "link-in-text-block"] }`)
		if wrong == nil {
			continue
		}
		if len(wrong) == 0 {
			for _, kind := range kinds {
				rightKinds.Store(kind, true)
			}
		}
		return wrong
	}
	require.Fail(b.t, "the page never stands still")
	return nil
}
