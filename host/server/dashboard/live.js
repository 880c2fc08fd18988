// Keeps a page current. The server sends it whole, and then as patches: see `patch.rs`.
import { morphChildren } from "./morph.js";

/** The server sends something every 4 s. */
const SILENCE_MS = 10_000;
const MAX_RETRY_MS = 5_000;

const main = /** @type {HTMLElement} */ (document.querySelector("main"));
const banner = /** @type {HTMLElement} */ (document.getElementById("offline"));
const indicator = document.getElementById("connection");

/** @type {EventSource | undefined} */
let source;
/** @type {string[]} */
let pieces = [];
let [timer, frame, failures, heardAt] = [0, 0, 0, new Date()];

/** @param {boolean} isOnline */
function showConnection(isOnline) {
  const time = heardAt.toISOString().slice(0, 19).replace("T", " ");
  const text = isOnline ? "" : `Disconnected from the server. This page is from ${time} UTC. Reconnecting…`;
  if (banner.textContent !== text) banner.textContent = text;
  document.body.classList.toggle("offline", !isOnline);
  if (!isOnline && !document.title.startsWith("Disconnected")) document.title = `Disconnected: ${document.title}`;
  if (!indicator) return;
  indicator.className = isOnline ? "mark ok" : "mark bad";
  indicator.textContent = isOnline ? "live" : "offline";
}

function disconnect() {
  source?.close();
  cancelAnimationFrame(frame);
  clearTimeout(timer);
}

function reconnectLater() {
  disconnect();
  showConnection(false);
  timer = window.setTimeout(connect, Math.min(250 * 2 ** failures++, MAX_RETRY_MS));
}

/** A server that is frozen, or a broken route, closes no connection. */
function expectMessage() {
  clearTimeout(timer);
  timer = window.setTimeout(reconnectLater, SILENCE_MS);
}

function noteMessage() {
  [failures, heardAt] = [0, new Date()];
  expectMessage();
}

/**
 * Applies a patch. A slow browser draws only the newest page, so it never falls behind.
 * @param {{title: string, patch: (string | [number, number])[]}} page
 */
function receive({ title, patch }) {
  pieces = patch.flatMap((it) => (typeof it === "string" ? it.split("<") : pieces.slice(it[0], it[0] + it[1])));
  cancelAnimationFrame(frame);
  frame = requestAnimationFrame(() => draw(title));
}

/** @param {string} title */
function draw(title) {
  const template = document.createElement("template");
  template.innerHTML = pieces.join("<");
  const focused = document.activeElement;
  const scrolledUp = [...main.querySelectorAll("pre")].filter((it) => it.scrollHeight - it.scrollTop > it.clientHeight + 8);
  const ancestors = [];
  for (let it = focused; it && main.contains(it); it = it.parentElement) ancestors.push(it);
  morphChildren(main, template.content);
  document.title = title;
  // The keyboard keeps its place when its button goes away.
  const nearest = ancestors.find((it) => it.isConnected);
  if (nearest !== focused && nearest instanceof HTMLElement) {
    if (!nearest.hasAttribute("tabindex")) nearest.tabIndex = -1;
    nearest.focus({ preventScroll: true });
  }
  followOutput(scrolledUp);
  showConnection(true);
  document.dispatchEvent(new Event("drawn"));
}

/** @param {Element[]} except */
function followOutput(except) {
  for (const output of main.querySelectorAll("pre")) {
    if (!except.includes(output)) output.scrollTop = output.scrollHeight;
  }
}

/** Follows the page at the current address. A hidden tab leaves its connection to the others. */
export function connect() {
  disconnect();
  if (document.hidden) {
    // The tab's title would keep a state that may no longer hold.
    document.title = `${main.querySelector("h1")?.textContent} · quorate`;
    if (indicator) Object.assign(indicator, { className: "mark idle", textContent: "connecting" });
    return;
  }
  source = new EventSource(location.pathname + location.search);
  expectMessage();
  source.onerror = reconnectLater;
  source.addEventListener("heartbeat", noteMessage);
  source.addEventListener("reload", () => location.reload());
  source.addEventListener("version", (event) => {
    if (JSON.parse(event.data) !== document.body.dataset.version) location.reload();
  });
  source.addEventListener("page", (event) => {
    noteMessage();
    receive(JSON.parse(event.data));
  });
}

export function startLiveUpdates() {
  followOutput([]);
  document.addEventListener("visibilitychange", connect);
  window.addEventListener("popstate", connect);
  // Otherwise leaving the page would look like a lost connection.
  window.addEventListener("pagehide", disconnect);
  window.addEventListener("pageshow", (event) => event.persisted && connect());
  connect();
}
