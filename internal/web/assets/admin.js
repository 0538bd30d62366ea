// Progressive enhancements for the dashboard: relative times, double-submit protection and copy buttons.
(() => {
  "use strict";

  const formatDuration = (seconds) => {
    if (seconds < 60) return `${seconds} s`;
    if (seconds < 3600) return `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
    return `${Math.floor(seconds / 3600)} h ${Math.floor((seconds % 3600) / 60)} min`;
  };

  // Shows only the largest unit, matching the server's format.
  const formatAge = (seconds) => {
    if (seconds < 60) return `${Math.max(0, Math.floor(seconds))} s`;
    if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
    return seconds < 172800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86400)} d`;
  };

  const tick = () => {
    // Count from the server-rendered age, because the browser's clock may be wrong.
    const now = performance.now() / 1000;
    for (const element of document.querySelectorAll("time[data-age]")) {
      element.since ??= now - element.dataset.age;
      const text = formatAge(now - element.since);
      if (element.textContent !== text) element.textContent = text;
    }
    for (const element of document.querySelectorAll("time[data-countdown]")) {
      const left = Math.round((Date.parse(element.dataset.countdown) - Date.now()) / 1000);
      // Allow three seconds of scheduling delay before showing "late".
      element.textContent =
        left > 0 ? `in ${formatDuration(left)}` : left > -3 ? "now" : `${formatDuration(-left)} late`;
      element.classList.toggle("overdue", left <= -3);
    }
  };
  tick();
  setInterval(tick, 1000);

  // Pages show the shop's time zone. Tooltips add the local time.
  const localFormat = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "long" });
  const addLocalTimes = (root) => {
    for (const element of root.querySelectorAll("time[datetime]")) {
      const at = Date.parse(element.dateTime);
      if (!Number.isNaN(at)) element.title = `${localFormat.format(at)}\n${element.title || element.dateTime}`;
    }
    for (const title of root.querySelectorAll("[data-at] > title")) {
      title.textContent = `${localFormat.format(Date.parse(title.parentElement.dataset.at))}\n${title.textContent}`;
    }
  };
  addLocalTimes(document);
  document.addEventListener("refreshed", (event) => {
    addLocalTimes(event.detail);
    tick();
  });

  // The server never sees a link's fragment, such as #timeline, so it cannot restore the fragment after sign-in.
  // If the form's action has the fragment, the browser keeps it through the redirects.
  for (const form of document.querySelectorAll('form[action^="/admin/sign-in"]')) {
    form.setAttribute("action", form.getAttribute("action") + location.hash);
  }

  // Lock a submitted form for ten seconds. This is only a convenience: the server also deduplicates submissions.
  const unlock = (form) => {
    delete form.dataset.submitted;
    form.removeAttribute("aria-busy");
    for (const button of form.querySelectorAll("button[data-locked]")) {
      button.disabled = false;
      delete button.dataset.locked;
    }
  };
  document.addEventListener("submit", (event) => {
    const form = event.target;
    if (form.method !== "post") return;
    if (form.dataset.submitted) {
      event.preventDefault();
      return;
    }
    form.dataset.submitted = "yes";
    form.setAttribute("aria-busy", "true");
    // Disable the buttons after submission, or the clicked button's value would be omitted.
    setTimeout(() => {
      for (const button of form.querySelectorAll("button[type=submit]:enabled")) {
        button.dataset.locked = "yes";
        button.disabled = true;
      }
    });
    setTimeout(unlock, 10000, form);
  });
  addEventListener("pageshow", (event) => {
    if (event.persisted) document.querySelectorAll("form[data-submitted]").forEach(unlock);
  });

  const showCopyButtons = (root) => {
    if (!navigator.clipboard) return;
    for (const button of root.querySelectorAll("button[data-copy]")) button.hidden = false;
  };
  showCopyButtons(document);
  document.addEventListener("refreshed", (event) => showCopyButtons(event.detail));
  document.addEventListener("click", async (event) => {
    const button = event.target.closest("button[data-copy]");
    if (!button || button.dataset.result) return;
    let result = "Copied";
    try {
      await navigator.clipboard.writeText(button.dataset.copy);
    } catch {
      result = "Not copied";
    }
    const iconOnly = button.classList.contains("copy");
    const original = iconOnly ? button.getAttribute("aria-label") : button.textContent;
    const setLabel = (text) => (iconOnly ? button.setAttribute("aria-label", text) : (button.textContent = text));
    button.dataset.result = result;
    setLabel(result);
    setTimeout(() => {
      setLabel(original);
      delete button.dataset.result;
    }, 2000);
  });
})();
