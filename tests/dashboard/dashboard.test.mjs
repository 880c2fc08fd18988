// Runs the browser tests, and prints `N passed, N failed`.
import assert from "node:assert/strict";
import { browser, settings } from "./browser.mjs";
import * as jobs from "./jobs.test.mjs";
import * as pages from "./pages.test.mjs";
import * as security from "./security.test.mjs";
import * as topology from "./topology.test.mjs";

let [passed, failed] = [0, 0];
const suites = settings.mode === "topology" ? [topology] : [jobs, pages, security];
for (const [name, test] of suites.flatMap(Object.entries)) {
  if (settings.names.length > 0 && !settings.names.some((part) => name.includes(part))) continue;
  const began = Date.now();
  const open = () => browser.contexts().flatMap((context) => context.pages());
  try {
    await test();
    assert.deepEqual(open().flatMap((page) => page.faults ?? []), []);
    console.log(`ok ${name} (${Math.round((Date.now() - began) / 1000)} s)`);
    passed++;
  } catch (error) {
    console.log(`FAILED ${name}\n${error.stack}`);
    for (const page of open()) console.log(`--- ${page.url()}\n${(await page.innerText("body").catch(String)).slice(0, 1500)}`);
    failed++;
  }
  await Promise.all(browser.contexts().map((context) => context.close()));
}
await browser.close();
console.log(`${passed} passed, ${failed} failed`);
process.exit(failed > 0 || passed === 0 ? 1 : 0);
