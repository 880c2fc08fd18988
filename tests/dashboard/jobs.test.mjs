// Running and controlling jobs.
import assert from "node:assert/strict";
import { api, confirm, createToken, flaws, logIn, LOOKS, newPage, see, server, settings, submit, violations, waitFor, waitForTask } from "./browser.mjs";

/** Presses Tab until a matching element has the focus. Never uses the mouse. */
async function tabTo(page, selector, text) {
  const target = page.locator(selector, { hasText: text }).first();
  await target.waitFor();
  for (let presses = 0; presses < 150; presses++) {
    if (await target.evaluate((it) => it === document.activeElement)) return;
    await page.keyboard.press("Tab");
  }
  assert.fail(`Tab does not reach ${selector} ${text ?? ""}`);
}

async function activate(page, selector, text) {
  await tabTo(page, selector, text);
  await page.keyboard.press("Enter");
}

const taskOf = (page) => new URL(page.url()).pathname.split("/").pop();

export async function restartByKeyboardSurvivesServerDeath() {
  const page = await newPage();
  await page.goto("/");
  await tabTo(page, "#token");
  await page.keyboard.type(`${await createToken("keys", "operator")}\n`);
  await activate(page, "#clusters a", "shop");
  await activate(page, "a", "Run a command here");
  await activate(page, "button[value=restart]");
  await activate(page, "summary", "Order and pace");
  await tabTo(page, "[name=node_done_pause]");
  await page.keyboard.type("3s\n");
  await see(page, ".waves", "Wave 3");
  const line = `quorate --server ${settings.url} restart -c shop --node-done-pause 3s`;
  assert.equal(await page.textContent("#command-line"), line);
  assert.deepEqual(await api("GET", "tasks?by=keys").then((it) => it.items), []);
  await activate(page, "#run");

  await activate(page, "#actions button", "Pause");
  await see(page, "#state", "paused");
  await see(page, "#activity", "paused by keys");
  assert.equal((await api("GET", `tasks/${taskOf(page)}`)).job.state, "paused");
  assert.deepEqual(await violations(page), []);
  // The button has become Resume, and still has the focus. It ignores a press that comes too soon.
  await waitFor("Resume to be accepted", async () => {
    await page.keyboard.press("Enter");
    return page.locator("#pause[aria-busy], #state .busy").count();
  });
  await see(page, "#state", "running");
  await see(page, "#progress", "left");
  await activate(page, "#actions button", "Stop");
  await see(page, "#state", "stopped");
  await activate(page, "#actions button", "Continue");
  await see(page, ":popover-open", "all its remaining nodes");
  await activate(page, ":popover-open button", "Continue");
  await page.locator("#nodes a.busy, #nodes a.verify").waitFor();

  await page.evaluate(() => (window.isSameDocument = true));
  server("kill");
  await see(page, "#offline", "Disconnected");
  assert.deepEqual(await violations(page), []);
  server("start");
  await see(page, "#job-notices", "all 3 nodes done");
  await see(page, "#state", "done");
  assert.equal(await page.textContent("#offline"), "");
  assert.ok(await page.evaluate(() => window.isSameDocument));
  assert.equal(await page.locator("#timeline svg:has(path.busy)").count(), 3);

  await tabTo(page, "#nodes a");
  await page.keyboard.press("End");
  await page.keyboard.press("Enter");
  await see(page, "#node h2", await page.locator("#nodes a b").last().textContent());
  // Patches have produced the same page as a fresh load.
  const text = () => page.locator("#columns, #events").allInnerTexts();
  const patched = await text();
  await page.reload();
  assert.deepEqual(await text(), patched);
}

export async function frozenServerShowsAsDisconnected() {
  const page = await logIn("/");
  await see(page, "#connection", "live");
  server("freeze");
  await see(page, "#offline", "Disconnected").finally(() => server("thaw"));
  await see(page, "#connection", "live");
}

export async function failedNodeIsRetried() {
  const [{ address }] = (await api("GET", "clusters/lab")).nodes;
  const command = "test -e tried || { touch tried; echo broken pipe >&2; exit 7; }; echo mended";
  const id = await submit("lab", { command: "run", arguments: { command }, impact: "none", host: [address] });
  const page = await logIn(`/jobs/${id}`);
  await see(page, "#state", "failed");
  await see(page, "#output-err", "broken pipe");
  assert.deepEqual(await violations(page), []);
  await confirm(page.locator("#node"), "Retry and continue");
  await see(page, "#state", "done");
  await see(page, "#output-out", "mended");
}

export async function changedButtonIgnoresALatePress() {
  const request = { command: "run", words: ["true"], impact: "none", max_concurrency: 1, node_done_pause: "1h" };
  const id = await submit("shop", request);
  const page = await logIn(`/jobs/${id}`);
  await see(page, "#pause", "Pause");
  // A colleague pauses the job just before this user's press arrives.
  await page.evaluate(() => {
    const button = document.getElementById("pause");
    document.addEventListener("drawn", () => button.textContent === "Resume" && setTimeout(() => button.click()));
  });
  await api("POST", `tasks/${id}/instructions`, { instruction: "pause" });
  await see(page, "#toasts", "This button has just changed to Resume");
  await page.close();
  await api("POST", `tasks/${id}/instructions`, { instruction: "cancel" });
  await waitForTask(id, "cancelled");
}

export async function stagesShowAPlannedStopAndAFailure() {
  const page = await logIn("/run?cluster=shop&command=configure");
  const run = async (setting) => {
    await page.fill("[name='arg:set']", setting);
    await page.click("#show-plan");
    await page.click("#run:enabled");
  };
  await page.getByLabel("--canary").check();
  await run("concurent_reads=64");
  await see(page, ".stages .bad", "failed");
  await page.getByRole("link", { name: "New job like this" }).waitFor();
  assert.equal(await page.locator("#continue").count(), 0);
  await page.click("#again");
  assert.equal(await page.inputValue("[name='arg:set']"), "concurent_reads=64");
  await run("concurrent_reads=64");
  await see(page, "#state", "needs a decision");
  await see(page, "#job-notices", "the button Continue");
  assert.doesNotMatch(await page.textContent(".percent"), /100/);
  await see(await logIn("/"), "#cluster-shop", "needs a decision");
  await confirm(page, "Continue");
  await see(page, "#state", "done");
  assert.equal(await page.locator("#nodes a.ok").count(), 3);
  await see(page, "#undo", "--set concurrent_reads=32");
  // Only the stop after the canary has left it half done.
  const events = (await api("GET", "audit?tail=true&limit=200")).items.map((it) => it.event.text);
  assert.equal(events.filter((it) => it.includes(taskOf(page)) && it.includes("half done")).length, 1);
}

export async function dialogClosesWhenItsNodeChanges() {
  const request = { command: "run", words: ["true"], impact: "none", max_concurrency: 1, node_done_pause: "1h" };
  const id = await submit("shop", request);
  const page = await logIn(`/jobs/${id}`);
  await page.locator("#nodes a.ok").waitFor();
  const [first, second] = await page.locator("#nodes a.idle b").allTextContents();
  for (const node of [first, second]) {
    await page.locator("#nodes a", { hasText: node }).click();
    await see(page, "#node h2", node);
  }
  await page.getByRole("button", { name: "Skip…" }).click();
  await see(page, ":popover-open", second);
  await page.goBack();
  await see(page, "#node h2", first);
  assert.equal(await page.locator(".dialog:popover-open").count(), 0);
  await api("POST", `tasks/${id}/instructions`, { instruction: "cancel" });
  await waitForTask(id, "cancelled");
}

export async function secondOperatorApproves() {
  const [first, second] = [await createToken("first", "operator"), await createToken("second", "operator")];
  const id = await submit("lab", { command: "status", force: true }, first);
  const own = await logIn(`/jobs/${id}`, first);
  await see(own, "#state", "needs approval");
  assert.ok(await own.getByRole("button", { name: "Approve…" }).isDisabled());
  const [queues, other] = [await logIn("/queues", second), await logIn("/queues", second)];
  await other.locator(`#task-${id}`).getByRole("link", { name: "Review" }).click();
  await other.getByRole("button", { name: "Approve…" }).click();
  await api("POST", `tasks/${id}/instructions`, { instruction: "stop" }, first);
  await api("POST", `tasks/${id}/continue`, { allow_long_down: true }, first);
  await see(other, "main", /--allow-long-down.*must press the button Approve/);
  assert.equal(await other.locator(".dialog:popover-open").count(), 0);
  await confirm(other, "Approve");
  await see(own, "#state", "done");
  await see(queues, "main", "All queues are empty");
}

export async function approverSeesTheOutageBeforeApproving() {
  const body = { cluster: "lab", request: { command: "restart", strategy: "all", force: true }, reason: "new kernel" };
  const [{ id }] = (await api("POST", "tasks", body, await createToken("hasty", "operator"))).tasks;
  const addresses = (await api("GET", "clusters/lab")).nodes.map((node) => node.address);
  try {
    for (const look of LOOKS) {
      const page = await logIn(`/jobs/${id}`, settings.token, look);
      await see(page, "#reason", "new kernel");
      const expectFacts = async (selector) => {
        const facts = [/health: 3 of 3 nodes up/i, /targets: 3 nodes: .*up to 3 at a time/i, "the whole cluster may be down"];
        for (const fact of [...facts, ...addresses]) await see(page, selector, fact);
        assert.deepEqual(await flaws(page), []);
      };
      await expectFacts("#preview");
      await page.getByRole("button", { name: "Approve…" }).click();
      await see(page, ".dialog:popover-open", /hasty asks to run.*--force.*reason: new kernel/i);
      await expectFacts(".dialog:popover-open");
    }
  } finally {
    await api("POST", `tasks/${id}/instructions`, { instruction: "cancel" });
  }
}

export async function productionNeedsItsNameAndRunsOnce() {
  const page = await logIn("/run?cluster=bank&command=flush");
  await page.getByText("Nodes", { exact: true }).click();
  await page.fill("[name=stop_after]", "two");
  await page.click("#show-plan");
  await see(page, "#problem", "expected a whole number");
  await page.getByRole("link", { name: "Stop after this many nodes" }).click();
  assert.equal(await page.inputValue(":focus"), "two");
  await page.fill(":focus", "");
  await page.getByText("Time", { exact: true }).click();
  await page.fill("[name=timeout]", "soon");
  await page.click("#show-plan");
  await page.getByRole("link", { name: "Time limit per node" }).click();
  assert.equal(await page.inputValue(":focus"), "soon");
  await page.fill(":focus", "");
  await page.click("#show-plan");
  await page.fill("#confirm-run", "shop");
  await page.click("#run");
  await see(page, "#toasts", "bank is a production cluster");
  await page.fill("#confirm-run", "bank");
  const form = await page.locator("#start").evaluate((it) => Object.fromEntries(new FormData(it)));
  await page.click("#run");
  await see(page, "#state", "done");
  assert.equal((await page.request.post("/jobs", { form })).url(), page.url());
  assert.equal((await api("GET", "tasks?cluster=bank&command=flush")).items.length, 1);
}

export async function formUploadsAFile() {
  const page = await logIn("/run?cluster=lab&command=run");
  const file = { name: "hello.sh", mimeType: "text/plain", buffer: Buffer.from('#!/bin/sh\necho "hello $1"\n') };
  await page.getByLabel("Upload a file for --script").setInputFiles(file);
  await see(page, "#toasts", "hello.sh is uploaded");
  await page.fill("[name='arg:argv']", "big world");
  await page.getByText("Quorum and health checks").click();
  await page.selectOption("[name=impact]", "none");
  await page.click("#show-plan");
  await page.click("#as-command summary");
  await see(page, "#command-line", "run -c lab --script hello.sh --impact none -- 'big world'");
  await page.fill("[name='arg:argv']", "another");
  assert.ok(await page.isDisabled("#run"));
  await page.click("#show-plan");
  await page.click("#run:enabled");
  await see(page, "#output-out", "hello another");
}

export async function worksWithoutJavaScript() {
  const page = await newPage({ javaScriptEnabled: false });
  await page.goto("/clusters/lab");
  await page.getByLabel("Token").fill(settings.token);
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: "Suspend…" }).click();
  await page.getByLabel("Reason").fill("no scripts");
  await page.getByRole("dialog").getByRole("button", { name: "Suspend" }).click();
  await see(page, "#notices", "no scripts");
  await page.goto("/run?cluster=lab&command=status");
  await page.click("#show-plan");
  await page.click("#run");
  await see(page, "#notices", "suspended the cluster");
  const id = taskOf(page);
  await page.goto("/queues");
  await confirm(page, "End the suspension");
  await waitForTask(id);
  await waitFor("the way back", () => page.url().endsWith("/queues"));
}
