// What the scripts share: the browser, the API, and the server's process. `browser.py` starts them.
import assert from "node:assert/strict";
import { readFileSync, readSync, writeSync } from "node:fs";
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";

export const settings = JSON.parse(process.env.DASHBOARD_TEST);
const require = createRequire(`${settings.tools}/`);

/** The most milliseconds that anything may take, on a busy machine. */
const PATIENCE = 180_000;

// Without a graphics card, Chromium would emulate one.
const args = ["--disable-gpu", "--disable-software-rasterizer"];
export const browser = await require("playwright-core").chromium.launch({ executablePath: settings.chromium, args, handleSIGTERM: false });

/** Sends a message to `test_browser.py`. */
export function send(message) {
  writeSync(1, `${JSON.stringify(message)}\n`);
}

/** Waits for a line of `test_browser.py`, which sends one at a time. Returns "" at their end. */
export function receive() {
  const buffer = Buffer.alloc(1024);
  return buffer.toString("utf8", 0, readSync(0, buffer)).trim();
}

/** Kills, starts, freezes or thaws the server. */
export function server(order) {
  send({ order });
  assert.equal(receive(), "done");
}

/** Calls the API as the admin. */
export async function api(method, path, body, token = settings.token) {
  const headers = { authorization: `Bearer ${token}`, connection: "close" };
  const response = await fetch(`${settings.url}/api/v1/${path}`, { method, headers, body: body && JSON.stringify(body) });
  const text = await response.text();
  assert.ok(response.ok, `${method} ${path}: ${text}`);
  return text && JSON.parse(text);
}

export async function createToken(name, role, options = {}) {
  return (await api("POST", "tokens", { name, role, ...options })).secret;
}

/** Queues a request. Returns its task's id. */
export async function submit(cluster, request, token) {
  return (await api("POST", "tasks", { cluster, request }, token)).tasks[0].id;
}

/** Polls until `find` returns something true, and returns that. A long wait polls less often. */
export async function waitFor(what, find) {
  const began = Date.now();
  const waited = () => Date.now() - began;
  for (; waited() < PATIENCE; await sleep(Math.min(100 + waited() / 8, 500))) {
    const found = await find();
    if (found) return found;
  }
  assert.fail(`waited in vain for ${what}`);
}

export function waitForTask(id, state = "done") {
  return waitFor(`task ${id} to be ${state}`, async () => {
    const task = await api("GET", `tasks/${id}`);
    assert.ok(task.state === state || !task.ended, JSON.stringify(task));
    return task.state === state;
  });
}

/** Opens a window of its own. `page.faults` collects script errors, alerts and CSP violations. */
export async function newPage(options = {}) {
  // Spinners keep a core busy. The benchmarks, which have a mode, include that cost.
  const reducedMotion = settings.mode ? "no-preference" : "reduce";
  const context = await browser.newContext({ baseURL: settings.url, reducedMotion, viewport: { width: 1280, height: 800 }, ...options });
  context.setDefaultTimeout(PATIENCE);
  const page = Object.assign(await context.newPage(), { faults: [] });
  page.on("pageerror", (error) => page.faults.push(String(error)));
  page.on("dialog", (dialog) => page.faults.push(`alert ${dialog.message()}`) && dialog.dismiss());
  page.on("console", (it) => it.text().includes("Content Security Policy") && page.faults.push(it.text()));
  return page;
}

/** Opens a path in a new window that is logged in. */
export async function logIn(path, token = settings.token, options = {}) {
  const page = await newPage(options);
  // The cookie's name has the origin's port.
  const headers = { origin: settings.url, connection: "close" };
  assert.equal((await page.request.post("/login", { form: { token }, headers, maxRedirects: 0 })).status(), 303);
  await page.goto(path);
  return page;
}

/** Waits until an element contains a text. */
export function see(page, selector, text) {
  return page.locator(selector, { hasText: text }).first().waitFor();
}

/** Presses a button, and then the one in its dialog. */
export async function confirm(page, label) {
  await page.getByRole("button", { name: `${label}…` }).click();
  await page.getByRole("dialog").getByRole("button", { name: label }).click();
}

/** Returns the serious and critical violations that axe-core finds on a page. */
export async function violations(page) {
  if (await page.evaluate(() => !window.axe)) await page.evaluate(readFileSync(require.resolve("axe-core/axe.min.js"), "utf8"));
  return page.evaluate(async () => {
    // A violation has the impact of its rule, so the milder rules need not run.
    const mild = window.axe._audit.rules.filter((rule) => ["minor", "moderate"].includes(rule.impact));
    const rules = Object.fromEntries(mild.map((rule) => [rule.id, { enabled: false }]));
    const found = await window.axe.run({ rules, resultTypes: ["violations"] });
    return found.violations.map(({ id, nodes }) => `${location.href}: ${id}: ${nodes[0].html} ${nodes[0].failureSummary}`);
  });
}

/** The windows in which every page is checked: a light desktop, and a dark phone. */
export const LOOKS = [
  { colorScheme: "light", viewport: { width: 1280, height: 800 } },
  { colorScheme: "dark", viewport: { width: 360, height: 800 } },
];

/** Returns a page's violations, and a further line if it is wider than its window. */
export async function flaws(page) {
  const isTooWide = await page.evaluate(() => document.documentElement.scrollWidth > innerWidth);
  return [...(await violations(page)), ...(isTooWide ? [`${page.url()} is too wide`] : [])];
}
