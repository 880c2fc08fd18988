// Sends the buttons' requests without leaving the page, and shows their answers.

const TOAST_MS = 6_000;
const ANSWER_MS = 30_000;

/** The time for which a button ignores presses after it has changed, as from Pause to Resume. */
const SETTLE_MS = 800;

/** @type {WeakMap<Node, number>} */
const changedAt = new WeakMap();

/**
 * Shows a message. An error stays until it is closed, or until the next message.
 * @param {string} text
 * @param {boolean} isError
 */
export function toast(text, isError) {
  const [notice, content] = [document.createElement("div"), document.createElement("div")];
  notice.className = isError ? "notice bad" : "notice ok";
  const code = (/** @type {string} */ textContent) => Object.assign(document.createElement("code"), { textContent });
  content.append(...text.split(/`([^`]*)`/).map((part, index) => (index % 2 ? code(part) : part)));
  notice.append(content);
  if (isError) {
    const close = Object.assign(document.createElement("button"), { className: "quiet", textContent: "Close" });
    close.addEventListener("click", () => notice.remove());
    notice.append(close);
  } else {
    setTimeout(() => notice.remove(), TOAST_MS);
  }
  const toasts = /** @type {HTMLElement} */ (document.getElementById("toasts"));
  // Opening it again puts it above any open dialog.
  toasts.togglePopover(false);
  toasts.showPopover();
  toasts.replaceChildren(notice);
}

/**
 * Sends a request to the dashboard. Returns its answer, or nothing after it has shown an error.
 * @param {string} url
 * @param {RequestInit & {headers?: Record<string, string>}} request
 * @returns {Promise<{text?: string, location?: string} | undefined>}
 */
export async function send(url, request) {
  try {
    const response = await fetch(url, { ...request, headers: { ...request.headers, accept: "application/json" } });
    const answer = response.status === 204 ? {} : await response.json();
    if (response.ok) return answer;
    toast(`${answer.at ? `${answer.at}: ` : ""}${answer.detail}\n${answer.hint}`, true);
  } catch {
    toast("The server did not answer, so the result is unknown. Check it before you try again.", true);
  }
}

/** @param {SubmitEvent} event */
async function submit(event) {
  const [form, button] = [/** @type {HTMLFormElement} */ (event.target), event.submitter];
  if (!(button instanceof HTMLButtonElement) || !form.matches("#act, [data-quick]")) return;
  event.preventDefault();
  if (button.ariaBusy) return;
  if (Date.now() - (changedAt.get(button) ?? 0) < SETTLE_MS) {
    return toast(`This button has just changed to ${button.textContent}. Press it again if you want that.`, true);
  }
  button.ariaBusy = "true";
  const body = new URLSearchParams([...new FormData(form)].map(([name, value]) => [name, String(value)]));
  const url = button.getAttribute("formaction") ?? form.getAttribute("action") ?? "";
  const answer = await send(url, { method: "POST", body, signal: AbortSignal.timeout(ANSWER_MS) });
  button.ariaBusy = null;
  const dialog = button.closest(":popover-open");
  // A dialog with fields stays open after an error, so that they can be corrected.
  if (dialog instanceof HTMLElement && (answer || !dialog.querySelector("input"))) dialog.hidePopover();
  if (answer?.location) location.assign(answer.location);
  else if (answer?.text) toast(answer.text, false);
  
}

/** Pages are shared between users, so only the browser knows whose request it shows. */
function disableOwnApprovals() {
  for (const approval of document.querySelectorAll(".approval")) {
    const button = approval.querySelector("button");
    if (button && approval.getAttribute("data-requester") === document.body.dataset.user) {
      Object.assign(button, { disabled: true, title: "Another operator must approve your request" });
    }
  }
}

export function startActions() {
  const changes = new MutationObserver((all) => all.forEach((it) => changedAt.set(it.target, Date.now())));
  changes.observe(document.body, { subtree: true, attributeFilter: ["formaction"] });
  document.addEventListener("submit", submit);
  document.addEventListener("drawn", disableOwnApprovals);
  disableOwnApprovals();
}
