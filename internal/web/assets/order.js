// Updates the order page from server-sent events: "status" carries an HTML fragment, and "done" ends the stream.
(() => {
  "use strict";

  const container = document.getElementById("order-status");
  const liveRegion = document.getElementById("order-announce");
  if (!container?.dataset.events || typeof EventSource !== "function") return;
  let source = null;
  let done = false;
  let deferred = null;

  function render(html) {
    // Replacing a link or button while it is pressed would cancel the click.
    clearTimeout(deferred);
    if (container.matches(":active")) {
      deferred = setTimeout(render, 100, html);
      return;
    }

    const next = document.createElement("template");
    next.innerHTML = html;
    // A template parses noscript content as elements, so the fallback's fields would be submitted too.
    next.content.querySelectorAll("noscript").forEach((element) => element.remove());
    const currentState = container.querySelector("[data-state]")?.dataset.state;
    const nextState = next.content.querySelector("[data-state]")?.dataset.state;
    // Preserve form input until the state changes.
    if (currentState === nextState && container.querySelector("form")) return;
    const before = container.querySelector("[data-announce]")?.textContent;
    container.replaceChildren(next.content);
    const after = container.querySelector("[data-announce]")?.textContent;
    if (liveRegion && after && after !== before) liveRegion.textContent = after;
    document.dispatchEvent(new Event("order:changed"));
  }

  function open() {
    if (done || source) return;
    source = new EventSource(container.dataset.events);
    source.addEventListener("status", (event) => render(event.data));
    source.addEventListener("done", () => {
      done = true;
      close();
    });
    // EventSource reconnects after a network error, but not after an HTTP error.
    source.addEventListener("error", () => {
      if (source?.readyState !== EventSource.CLOSED) return;
      close();
      setTimeout(open, 3000);
    });
  }

  function close() {
    source?.close();
    source = null;
  }

  // An open stream makes the page ineligible for the back/forward cache.
  addEventListener("pagehide", close);
  addEventListener("pageshow", open);
  open();
})();
