// Mounts Stripe's Payment Element and submits the checkout form with a ConfirmationToken.
(() => {
  "use strict";

  const cssVariable = (name) => getComputedStyle(document.documentElement).getPropertyValue(name).trim();

  // The Payment Element is in a cross-origin iframe, so it cannot inherit our CSS variables.
  function appearance() {
    return {
      theme: matchMedia("(prefers-color-scheme: dark)").matches ? "night" : "stripe",
      variables: {
        colorPrimary: cssVariable("--accent"),
        colorBackground: cssVariable("--raised"),
        colorText: cssVariable("--ink"),
        colorDanger: cssVariable("--danger"),
        borderRadius: cssVariable("--radius"),
        fontFamily: "Helvetica Neue, Helvetica, Arial, sans-serif",
      },
    };
  }

  function mount(form) {
    if (form.dataset.mounted) return;
    form.dataset.mounted = "yes";
    const container = form.querySelector("#payment");
    const payButton = form.querySelector("[data-pay]");
    const errorRegion = form.querySelector("[data-pay-error]");
    const tokenField = form.elements.namedItem("confirmation_token");
    const label = payButton.textContent;
    let submitting = false;
    let retryTimer = 0;

    const showError = (message) => {
      errorRegion.replaceChildren();
      if (!message) return;
      const line = document.createElement("p");
      line.className = "field-error";
      line.textContent = message;
      errorRegion.append(line);
    };
    const setBusy = (on) => {
      payButton.disabled = on;
      payButton.textContent = on ? payButton.dataset.busyLabel : label;
      form.setAttribute("aria-busy", String(on));
    };
    const reset = () => {
      clearTimeout(retryTimer);
      submitting = false;
      tokenField.value = "";
      setBusy(false);
    };

    if (typeof window.Stripe !== "function") {
      payButton.disabled = true;
      showError("The card form failed to load. Check your connection and reload the page.");
      return;
    }
    const stripe = window.Stripe(container.dataset.publishableKey, { apiVersion: container.dataset.apiVersion });
    const elements = stripe.elements({
      mode: "payment",
      amount: Number(container.dataset.amount),
      currency: container.dataset.currency,
      captureMethod: container.dataset.captureMethod,
      paymentMethodTypes: ["card"],
      appearance: appearance(),
    });
    elements.create("payment", {
      fields: { billingDetails: { name: "never", email: "never" } },
      // Our Content-Security-Policy and Cross-Origin-Opener-Policy do not support Link or wallet popups.
      wallets: { applePay: "never", googlePay: "never", link: "never" },
    }).mount("#payment");
    reset();

    // A page restored from the back/forward cache still has a disabled button and a used token.
    addEventListener("pageshow", (event) => {
      if (event.persisted) reset();
    });

    const value = (name) => form.elements.namedItem(name)?.value || container.dataset[name] || undefined;

    form.addEventListener("submit", async (event) => {
      if (event.submitter?.formNoValidate) return; // Edit cart
      event.preventDefault();
      if (submitting) return;
      submitting = true;
      setBusy(true);
      showError("");
      const fail = (error) => {
        reset();
        showError(error?.message || "We could not process your card. Please try again.");
      };
      try {
        const validation = await elements.submit();
        if (validation?.error) return fail(validation.error);
        const { error, confirmationToken } = await stripe.createConfirmationToken({
          elements,
          params: {
            payment_method_data: { billing_details: { name: value("name"), email: value("email") } },
            return_url: container.dataset.returnUrl,
          },
        });
        if (error) return fail(error);
        tokenField.value = confirmationToken.id;
        form.submit();
        // Allow a retry if navigation stalls or is canceled. The server deduplicates it.
        retryTimer = setTimeout(() => {
          reset();
          showError("No response yet. You can safely try again. You will only be charged once.");
        }, 10000);
      } catch (error) {
        console.error(error);
        fail(null);
      }
    });
  }

  // Keeps the contact details and address however the shopper leaves the page. The cookie must match draft.go's.
  document.addEventListener("input", (event) => {
    if (!event.target.matches("[data-draft]")) return;
    const draft = new URLSearchParams([...document.querySelectorAll("[data-draft]")].map((f) => [f.name, f.value]));
    const secure = location.protocol === "https:" ? "; Secure" : "";
    document.cookie = "checkout_draft=; Path=/checkout; Max-Age=0"; // in case the new one is too large to replace it
    document.cookie = `checkout_draft=${draft}; Path=/checkout; Max-Age=3600; SameSite=Lax${secure}`;
  });

  const mountAll = () => document.querySelectorAll("form[data-card-form]").forEach(mount);

  document.querySelector("[data-focus]")?.focus();
  document.addEventListener("order:changed", mountAll);
  mountAll();
})();
