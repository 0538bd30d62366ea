// Page checks for accessibility_test.go. Each violation is a string of the form "rule: detail".
window.audit = (() => {
  const all = (selector) => [...document.querySelectorAll(selector)];
  const brief = (html) => html.replace(/\s+/g, " ").slice(0, 160);
  const box = (e) => e.getBoundingClientRect();

  async function runAxe(context, options) {
    const result = await axe.run(context, {
      iframes: false, preload: false, selectors: false, resultTypes: ["violations"], ...options,
    });
    return result.violations.map((v) => `${v.id}: ${v.nodes.slice(0, 3).map((n) => brief(n.html)).join(", ")}`);
  }

  // layout covers what axe-core does not.
  function layout() {
    const violations = [], root = document.documentElement;
    const check = (rule, selector, fails) =>
      violations.push(...all(selector).filter(fails).slice(-3).map((e) => `${rule}: ${brief(e.outerHTML)}`));

    if (root.scrollWidth > root.clientWidth) {
      violations.push(`page-overflow: ${root.scrollWidth - root.clientWidth} px`);
      check("page-overflow", "body *", (e) => box(e).right > root.clientWidth + 1);
    }
    check("table-overflow", "table", (e) =>
      box(e).right > box(e.parentElement).right + 1 && getComputedStyle(e.parentElement).overflowX === "visible");
    check("unreachable-table", ".table-box", (e) => e.scrollWidth > e.clientWidth && e.tabIndex < 0);
    check("link-overflow", "nav [aria-current]", (e) => e.scrollWidth > e.clientWidth);
    check("second-h1", "h1", (_, i) => i > 0);
    check("unnamed-table", "table:not([aria-label], [aria-labelledby], [role=presentation])", (e) => !e.caption);
    check("duplicate-id", "[id]", (e) => document.getElementById(e.id) !== e);
    check("broken-image", "img", (e) => e.complete && !e.naturalWidth);
    for (const name of ["for", "aria-describedby", "aria-labelledby"]) {
      check("missing-id", `[${name}]`, (e) =>
        e.getAttribute(name).split(/\s+/).some((id) => id && !document.getElementById(id)));
    }
    // WCAG 2.5.8 requires 24 by 24 pixels.
    check("target-size", "button, input, select, a.button, summary", (e) => {
      const { width, height } = box(e.closest("label") ?? e);
      const visible = e.checkVisibility({ opacityProperty: true, visibilityProperty: true }) && box(e).width > 1;
      return visible && !e.closest(".visually-hidden") && Math.min(width, height) < 24;
    });
    return violations;
  }

  // samples maps each distinct text style, including the backgrounds behind it, to one element that has it.
  function samples() {
    for (const a of document.getAnimations()) try { a.finish(); } catch { a.cancel(); }
    const found = new Map(), stacks = new Map([[null, ""]]);
    const stack = (e) => {
      if (!stacks.has(e)) {
        const s = getComputedStyle(e), below = stack(e.parentElement);
        const layer = `${[s.color, s.backgroundColor, s.backgroundImage, s.opacity, s.position, s.filter]};`;
        stacks.set(e, below.endsWith(layer) ? below : below + layer);
      }
      return stacks.get(e);
    };

    const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    while (texts.nextNode()) {
      const e = texts.currentNode.parentElement;
      if (!texts.currentNode.data.trim() || !e.checkVisibility()) continue;
      const s = getComputedStyle(e), link = e.closest("a");
      const underline = link && getComputedStyle(link).textDecorationLine;
      const style = [innerWidth, e.tagName, e.className, s.fontSize, s.fontWeight, underline, stack(e)].join();
      if (!found.has(style)) found.set(style, link ?? e);
    }
    return found;
  }

  return {
    layout,
    structure: () => runAxe(document, { rules: { "color-contrast": { enabled: false } } }),
    textStyles: () => [...samples().keys()],
    colors(styles) {
      const found = samples(), elements = styles.map((style) => found.get(style)).filter(Boolean);
      return elements.length ? runAxe(elements, { runOnly: ["color-contrast", "link-in-text-block"] }) : [];
    },
  };
})();
