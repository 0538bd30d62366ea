// Polls the crash lab's status while the page is visible.
(() => {
  "use strict";

  const container = document.getElementById("crash-live");
  if (!container) return;

  async function refresh() {
    if (document.hidden || container.contains(document.activeElement)) return;
    try {
      const response = await fetch("/lab/break/live", { headers: { Accept: "text/html" } });
      if (!response.ok) return;
      const html = await response.text();
      if (html === container.dataset.rendered) return;
      container.dataset.rendered = html;
      const next = document.createElement("template");
      next.innerHTML = html;
      container.replaceChildren(next.content);
    } catch {
      // The server may have just been killed. The next poll retries.
    }
  }

  setInterval(refresh, 1500);
})();
