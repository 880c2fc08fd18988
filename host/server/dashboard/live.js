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
let [timer, failures, heardAt] = [0, 0, new Date()];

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

/** @param {{title: string, patch: (string | [number, number])[]}} page */
function draw({ title, patch }) {
  pieces = patch.flatMap((it) => (typeof it === "string" ? it.split("<") : pieces.slice(it[0], it[0] + it[1])));
  const template = document.createElement("template");
  template.innerHTML = pieces.join("<");
  const focused = document.activeElement;
  const scrolledUp = [...main.querySelectorAll("pre")].filter((it) => it.scrollHeight - it.scrollTop > it.clientHeight + 8);
  const wasInActions = document.getElementById("actions")?.contains(focused);
  morphChildren(main, template.content);
  document.title = title;
  // The keyboard keeps its place when its button goes away.
  if (wasInActions && !focused?.isConnected) document.getElementById("actions")?.focus();
  followOutput(scrolledUp);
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
  if (document.hidden) return;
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
    draw(JSON.parse(event.data));
    showConnection(true);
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
