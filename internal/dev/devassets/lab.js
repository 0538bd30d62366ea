// Polls a scenario's progress while the page is visible, until it is final.
(() => {
  "use strict";

  const container = document.querySelector("[data-poll]");
  if (!container) return;

  async function refresh() {
    if (document.hidden || container.contains(document.activeElement)) return;
    try {
      const response = await fetch(container.dataset.poll, { headers: { Accept: "text/html" } });
      if (!response.ok) return;
      const html = await response.text();
      if (html === container.dataset.rendered) return;
      container.dataset.rendered = html;
      const next = document.createElement("template");
      next.innerHTML = html;
      container.replaceChildren(next.content);
    } catch {
      // The server may be restarting. The next poll retries.
    }
  }

  function poll() {
    const result = container.querySelector("[data-final]");
    if (result) document.getElementById("poll-announce").textContent = result.textContent;
    else setTimeout(() => refresh().then(poll), Number(container.dataset.interval));
  }

  poll();
})();
