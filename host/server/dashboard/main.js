// Starts the scripts of a page. Every page also works without them, apart from uploads.
import { startActions } from "./actions.js";
import { startForms } from "./forms.js";
import { startKeyboard } from "./keyboard.js";
import { connect, startLiveUpdates } from "./live.js";

const TYPING_PAUSE_MS = 150;

function startThemeButton() {
  const [button, root] = [document.getElementById("theme"), document.documentElement];
  button?.removeAttribute("hidden");
  button?.addEventListener("click", () => {
    const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
    const theme = (root.dataset.theme || system) === "dark" ? "light" : "dark";
    root.dataset.theme = theme;
    localStorage.setItem("theme", theme === system ? "" : theme);
  });
}

/** Lets filters, and links to the same page, change the stream instead of loading the page again. */
function startQueryChanges() {
  let timer = 0;
  const applyFilters = () => {
    const form = /** @type {HTMLFormElement} */ (document.getElementById("filters"));
    const fields = [...new FormData(form)].map(([name, value]) => [name, String(value)]);
    history.replaceState(null, "", `?${new URLSearchParams(fields.filter(([, value]) => value))}`);
    connect();
  };
  document.addEventListener("input", ({ target }) => {
    if (!(target instanceof Element) || !target.closest("#filters")) return;
    clearTimeout(timer);
    timer = window.setTimeout(applyFilters, TYPING_PAUSE_MS);
  });
  document.addEventListener("click", (event) => {
    const link = event.target instanceof Element ? event.target.closest("a[href^='?']") : null;
    if (!(link instanceof HTMLAnchorElement) || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    history.pushState(null, "", link.href);
    const reveal = () => document.getElementById("node")?.scrollIntoView({ block: "nearest" });
    if (link.search.startsWith("?node=")) document.addEventListener("drawn", reveal, { once: true });
    connect();
  });
}

/** Shows a time in the browser's zone while the pointer is over it. */
function startLocalTimes() {
  document.addEventListener("mouseover", ({ target }) => {
    if (target instanceof HTMLTimeElement) target.title = new Date(target.dateTime).toString();
  });
}

startThemeButton();
startActions();
startForms();
startKeyboard();
startLocalTimes();
if ("live" in document.body.dataset) {
  startQueryChanges();
  startLiveUpdates();
}
