// Polls for new messages and updates the list in place, preserving keyboard focus.
"use strict";

const pollIntervalMs = 1000;
let etag = "";

async function refresh() {
  if (document.hidden) return;
  const response = await fetch(location.href, { cache: "no-store", headers: etag ? { "If-None-Match": etag } : {} });
  if (response.status !== 200) return;
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  etag = response.headers.get("ETag") || "";

  const current = document.getElementById("live");
  const next = page.getElementById("live");
  if (!current || !next || current.isEqualNode(next)) return;
  const focused = current.contains(document.activeElement) ? document.activeElement.getAttribute("href") : null;
  current.replaceChildren(...next.childNodes);
  document.title = page.title;
  if (focused) current.querySelector(`a[href="${CSS.escape(focused)}"]`)?.focus({ preventScroll: true });
}

async function poll() {
  await refresh().catch(() => {}); // The next poll retries.
  setTimeout(poll, pollIntervalMs);
}

document.addEventListener("visibilitychange", () => refresh().catch(() => {}));
setTimeout(poll, pollIntervalMs);
