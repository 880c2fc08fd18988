// Sends the buttons' requests without leaving the page, and shows their answers.

const TOAST_MS = 6_000;

/**
 * Shows a message. An error stays until it is closed, or until the next message.
 * @param {string} text
 * @param {boolean} isError
 */
export function toast(text, isError) {
  const [notice, content] = [document.createElement("div"), document.createElement("div")];
  notice.className = isError ? "notice bad" : "notice ok";
  content.textContent = text;
  notice.append(content);
  if (isError) {
    const close = Object.assign(document.createElement("button"), { className: "quiet", textContent: "Close" });
    close.addEventListener("click", () => notice.remove());
    notice.append(close);
  } else {
    setTimeout(() => notice.remove(), TOAST_MS);
  }
  document.getElementById("toasts")?.replaceChildren(notice);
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
  button.ariaBusy = "true";
  const body = new URLSearchParams([...new FormData(form)].map(([name, value]) => [name, String(value)]));
  const url = button.getAttribute("formaction") ?? form.getAttribute("action") ?? "";
  const answer = await send(url, { method: "POST", body });
  button.ariaBusy = null;
  const dialog = button.closest(":popover-open");
  // A dialog with fields stays open after an error, so that they can be corrected.
  if (dialog instanceof HTMLElement && (answer || !dialog.querySelector("input"))) dialog.hidePopover();
  if (answer?.location) location.assign(answer.location);
  else if (answer?.text) toast(answer.text, false);
  if (answer && !answer.location && !("live" in document.body.dataset)) location.replace(location.pathname);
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
  document.addEventListener("submit", submit);
  document.addEventListener("drawn", disableOwnApprovals);
  disableOwnApprovals();
}
