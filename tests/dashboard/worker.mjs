// Runs the tests that `test_browser.py` names on standard input, and answers with each result.
import assert from "node:assert/strict";
import { browser, receive, send } from "./browser.mjs";

const openPages = () => browser.contexts().flatMap((context) => context.pages());

for (let line; (line = receive()); ) {
  const [file, name] = line.split(" ");
  let failure = null;
  try {
    await (await import(`./${file}`))[name]();
    assert.deepEqual(openPages().flatMap((page) => page.faults ?? []), []);
  } catch (error) {
    failure = `${error.stack}`;
    for (const page of openPages()) failure += `\n--- ${page.url()}\n${(await page.innerText("body").catch(String)).slice(0, 1500)}`;
  }
  await Promise.all(browser.contexts().map((context) => context.close()));
  send({ failure });
}
await browser.close();
process.exit();
