// Live updates for the dashboard. On a server-sent event, refetches the page and replaces its data-live regions.
(() => {
  "use strict";

  const main = document.querySelector("main[data-events]");
  if (!main || !main.dataset.events) return;
  // Pages without live content still update the pending approval count in the navigation.
  const navOnly = !main.querySelector("[data-live]");
  const events = navOnly ? "/admin/events?subject=nothing" : main.dataset.events;

  let minInterval = 2000; // milliseconds between refreshes; grows when the server is slow
  let stream = null, lastAttempt = Date.now(), refreshTimer = null;
  let inFlight = false, needsRefresh = false, stopped = false;

  // Returns a selector that finds an element again after it is replaced. In a live region, every details element
  // needs an id or a data-key.
  const selectorFor = (element) => {
    if (element.id) return `#${CSS.escape(element.id)}`;
    if (element.dataset.key) return `[data-key="${CSS.escape(element.dataset.key)}"]`;
    if (element.matches("a[href]")) return `a[href="${CSS.escape(element.getAttribute("href"))}"]`;
    if (element.matches(".table-box")) return `.table-box[aria-label="${CSS.escape(element.ariaLabel)}"]`;
    if (element.matches("summary")) return `${selectorFor(element.parentElement)} > summary`;
    return "";
  };

  // Includes input that the server rendered back with a validation error.
  const hasUserInput = (region) =>
    region.querySelector("[aria-invalid], [data-dirty]") ||
    [...region.querySelectorAll("input, textarea")]
      .some((f) => f.value !== f.defaultValue || f.checked !== f.defaultChecked) ||
    [...region.querySelectorAll("option")].some((o) => o.defaultSelected && !o.selected);

  const updateRegions = (fresh) => {
    for (const old of document.querySelectorAll("[data-live]")) {
      const region = fresh.querySelector(`[data-live="${CSS.escape(old.dataset.live)}"]`);
      if (!region || region.innerHTML === old.dataset.rendered) continue;
      if (old.contains(document.activeElement) && document.activeElement.matches("input, select, textarea")) continue;
      if (hasUserInput(old)) continue;
      old.dataset.rendered = region.innerHTML;

      // Preserve expanded sections, focus and scroll positions.
      const open = new Map([...old.querySelectorAll("details")].map((d) => [selectorFor(d), d.open]));
      const focus = old.contains(document.activeElement) ? selectorFor(document.activeElement) : "";
      const scrolled = [...old.querySelectorAll(".table-box, pre")].map((e) => [e.scrollLeft, e.scrollTop]);
      old.replaceChildren(...document.importNode(region, true).childNodes);
      old.querySelectorAll("details").forEach((d) => (d.open = open.get(selectorFor(d)) ?? d.open));
      old.querySelectorAll(".table-box, pre").forEach((e, i) => {
        if (scrolled[i]) [e.scrollLeft, e.scrollTop] = scrolled[i];
      });
      if (focus) old.querySelector(focus)?.focus({ preventScroll: true });
      document.dispatchEvent(new CustomEvent("refreshed", { detail: old }));
    }
  };

  // Defer updates during a click or text selection.
  let pointerDown = false;
  document.addEventListener("pointerdown", () => (pointerDown = true));
  for (const name of ["pointerup", "pointercancel"]) document.addEventListener(name, () => (pointerDown = false));
  const interacting = () => pointerDown || !getSelection().isCollapsed;

  // Show a notice once the page has been stale for data-stale-after seconds.
  let lastSuccess = lastAttempt, staleSince = document.hidden ? lastAttempt : 0, notice = null;
  const markStale = () => {
    needsRefresh = true;
    staleSince ||= lastAttempt;
    if (notice || pointerDown || Date.now() - staleSince < 1000 * main.dataset.staleAfter) return;
    notice = document.querySelector("#stale-notice").content.firstElementChild.cloneNode(true);
    const since = notice.querySelector("time");
    since.dateTime = new Date(lastSuccess).toISOString();
    since.textContent = new Date(lastSuccess).toLocaleTimeString("en-US",
      { timeZone: document.body.dataset.zone ?? "UTC", timeZoneName: "short", hourCycle: "h23" });
    main.prepend(notice);
    document.dispatchEvent(new CustomEvent("refreshed", { detail: notice }));
  };
  const markFresh = () => {
    lastSuccess = lastAttempt;
    staleSince = 0;
    notice?.remove();
    notice = null;
  };

  const refresh = async () => {
    refreshTimer = null;
    if (document.hidden) return;
    if (interacting()) {
      lastAttempt = Date.now();
      markStale();
      scheduleRefresh();
      return;
    }
    if (inFlight) {
      needsRefresh = true;
      return;
    }
    inFlight = true;
    needsRefresh = false;
    lastAttempt = Date.now();
    try {
      const response = await fetch(location.href, {
        // Background requests do not extend the session.
        headers: { Accept: "text/html", "X-Background": "live" },
        signal: AbortSignal.timeout(30000),
      });
      if (response.ok && interacting()) markStale();
      else if (response.ok) {
        updateRegions(new DOMParser().parseFromString(await response.text(), "text/html"));
        markFresh();
      } else if (response.status === 401) signedOut();
      else if (response.status >= 500) markStale();
      else stop(); // the page no longer exists
    } catch {
      markStale();
    }
    inFlight = false;
    minInterval = Math.min(Math.max(2000, 10 * (Date.now() - lastAttempt)), 10000);
    if (needsRefresh) scheduleRefresh();
  };
  const scheduleRefresh = () => {
    if (!stopped) refreshTimer ??= setTimeout(refresh, Math.max(0, lastAttempt + minInterval - Date.now()));
  };

  // Refresh again later to pick up side effects, such as webhooks and emails, that may not notify this page.
  let followUpTimer = null;
  const changed = () => {
    scheduleRefresh();
    clearTimeout(followUpTimer);
    followUpTimer = setTimeout(scheduleRefresh, 10000);
  };
  const connect = () => {
    stream = new EventSource(events);
    stream.addEventListener("changed", changed);
    // Catch up on changes made before the stream opened.
    if (!navOnly) stream.addEventListener("open", changed);
    // A refresh reveals whether the server is down or the session has expired.
    stream.addEventListener("error", (event) => {
      if (!navOnly || event.target.readyState === EventSource.CLOSED) scheduleRefresh();
    });
  };
  const resume = () => {
    if (stopped || document.hidden) return;
    if (!stream || stream.readyState === EventSource.CLOSED) connect();
    scheduleRefresh();
  };
  if (!document.hidden) connect();

  // Disconnect hidden tabs, because browsers allow only six HTTP/1.1 connections per host.
  document.addEventListener("visibilitychange", () => {
    if (!document.hidden) return resume();
    stream?.close();
    staleSince ||= Date.now();
  });
  // Advance time-based content, such as charts, and reopen a closed stream.
  const pollTimer = navOnly ? null : setInterval(resume, 60000);
  const stop = () => {
    stopped = true;
    clearTimeout(refreshTimer);
    stream?.close();
    clearInterval(pollTimer);
  };
  const signedOut = () => {
    stop();
    notice?.remove();
    main.prepend(document.querySelector("#signed-out").content.cloneNode(true));
  };
})();
