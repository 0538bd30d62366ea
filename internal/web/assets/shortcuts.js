// Dashboard keyboard shortcuts. Users can disable the single-key ones (WCAG 2.1.4).
(() => {
  "use strict";

  if (!document.querySelector("nav.side")) return;

  const create = (tag, properties, ...children) => {
    const element = Object.assign(document.createElement(tag), properties);
    element.append(...children);
    return element;
  };

  const show = (dialog) => {
    document.body.append(dialog);
    dialog.addEventListener("close", () => dialog.remove());
    dialog.addEventListener("click", (event) => {
      if (event.target === dialog) dialog.close(); // clicked the backdrop
    });
    dialog.showModal();
  };

  const showHelp = () => {
    const keys = [
      ["/", "Search operations"], ["j, k", "Next and previous row"], ["Enter", "Open the row"],
      ["g then o", "Overview"], ["Ctrl K", "Go to any page"], ["?", "Show shortcuts"], ["Esc", "Close"],
    ];
    const list = create("dl", { className: "keys" });
    for (const [key, description] of keys) {
      const term = create("dt", {}, create("kbd", { textContent: key }));
      list.append(create("div", {}, term, create("dd", { textContent: description })));
    }
    const close = create("button", { className: "button", textContent: "Close", onclick: () => dialog.close() });
    const footer = create("p", { className: "form-end" }, close,
      create("a", { href: "/admin/account#single-keys", textContent: "Disable single-key shortcuts" }));
    const title = create("h2", { id: "keys-title", textContent: "Keyboard shortcuts" });
    const dialog = create("dialog", { className: "sheet" }, title, list, footer);
    dialog.setAttribute("aria-labelledby", "keys-title");
    show(dialog);
  };

  const showPalette = () => {
    const pages = [...document.querySelectorAll("nav.side li a")]
      .map((a) => ({ name: a.textContent.trim(), href: a.href }));
    const input = create("input", {
      className: "input", type: "search", id: "palette", placeholder: "Search or go to a page", autocomplete: "off",
    });
    input.setAttribute("aria-label", "Go to a page, or search operations");
    const list = create("ul", { className: "palette-list" });
    list.setAttribute("role", "list");
    const renderResults = () => {
      const text = input.value.trim();
      const found = pages.filter((p) => p.name.toLowerCase().includes(text.toLowerCase()));
      const href = `/admin/operations?q=${encodeURIComponent(text)}`;
      if (text) found.push({ name: `Search operations for “${text}”`, href });
      list.replaceChildren(...found.map((p) => create("li", {}, create("a", { href: p.href, textContent: p.name }))));
    };
    const dialog = create("dialog", { className: "sheet" }, input, list);
    dialog.setAttribute("aria-label", "Go to");
    dialog.addEventListener("keydown", (event) => {
      const links = [...list.querySelectorAll("a")];
      const index = links.indexOf(document.activeElement);
      if (event.key === "ArrowDown") (links[index + 1] || links[0])?.focus();
      else if (event.key === "ArrowUp") (links[index - 1] || input).focus();
      else if (event.key === "Enter" && index < 0) links[0]?.click();
      else return;
      event.preventDefault();
    });
    input.addEventListener("input", renderResults);
    renderResults();
    show(dialog);
    input.focus();
  };

  const moveRowFocus = (delta) => {
    const links = [...document.querySelectorAll("main tbody th a")];
    if (links.length === 0) return;
    const index = links.findIndex((a) => a.closest("tr").contains(document.activeElement));
    const start = delta > 0 ? 0 : links.length - 1;
    const next = links[index < 0 ? start : Math.min(Math.max(index + delta, 0), links.length - 1)];
    next.focus();
    next.scrollIntoView({ block: "nearest" });
  };

  const disabled = () => localStorage.getItem("single-keys") === "off";
  const toggle = document.querySelector("#single-keys"); // on the account page
  if (toggle) {
    toggle.checked = !disabled();
    toggle.addEventListener("change", () => localStorage.setItem("single-keys", toggle.checked ? "on" : "off"));
    toggle.closest("section").hidden = false;
  }

  let gPressedAt = 0;
  document.addEventListener("keydown", (event) => {
    if (document.querySelector("dialog[open]")) return;
    if ((event.ctrlKey || event.metaKey) && event.key.toLowerCase() === "k") {
      event.preventDefault();
      showPalette();
      return;
    }
    if (disabled() || event.ctrlKey || event.metaKey || event.altKey ||
      event.target.closest("input, textarea, select, [contenteditable]")) return;
    switch (event.key) {
      case "/": document.querySelector("#bar-search").focus(); break;
      case "?": showHelp(); break;
      case "j": moveRowFocus(1); break;
      case "k": moveRowFocus(-1); break;
      case "g": gPressedAt = Date.now(); return;
      case "o":
        if (Date.now() - gPressedAt > 1000) return;
        location.href = "/admin";
        break;
      default: return;
    }
    event.preventDefault();
  });
})();
