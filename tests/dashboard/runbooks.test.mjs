// The list of runbooks, and the page of one.
import assert from "node:assert/strict";
import { api, confirm, createToken, flaws, logIn, LOOKS, see, settings, waitFor } from "./browser.mjs";

const STEPS = [
  { command: "wait", arguments: { ask: "There is no way back after this" } },
  { command: "flush" },
];

/** Runs a test with a new runbook, and leaves none of its steps in the shared clusters' queues. */
async function withRunbook(runbook, token, test) {
  const { id } = await api("POST", "runbooks", runbook, token);
  try {
    await test(id);
  } finally {
    if (["running", "held"].includes((await api("GET", `runbooks/${id}`)).state)) await api("POST", `runbooks/${id}/cancel`, {});
  }
}

/** Waits until the grid has these rows. Each is a cluster, its group, and the states of its steps. */
async function expectGrid(page, ...expected) {
  const read = (rows) => rows.map((row) => [...row.querySelectorAll("a, [data-label=group]")].map((cell) => cell.textContent).join(", "));
  const rows = () => page.locator("#grid tbody tr").evaluateAll(read);
  await waitFor(`the rows ${expected.join("; ")}`, async () => (await rows()).join(";") === expected.join(";"));
}

export async function heldRunbookIsContinuedAndSkipped() {
  const runbook = { name: "to-5.0", steps: STEPS, groups: [["lab"], ["shop", "bank"]], reason: "end of support" };
  await withRunbook(runbook, settings.token, async (id) => {
    const page = await logIn("/");
    await page.getByRole("link", { name: "Runbooks" }).click();
    await see(page, `#runbook-${id}`, /^held.*to-5\.0.*by admin.*1 stopped.*5 waiting/);
    await page.getByRole("link", { name: "to-5.0" }).click();
    await see(page, "#notices", /Held by lab.*Step 1 has stopped.*There is no way back after this/);
    await see(page, ".heading", "Reason: end of support");
    await see(page, "#cluster-shop", "waits for group 1");
    await expectGrid(page, "lab, 1, stopped, waiting", "shop, 2, waiting, waiting", "bank, 2, waiting, waiting");
    assert.deepEqual(await page.locator("#grid th").allTextContents(), ["Cluster", "Group", "1 wait", "2 flush"]);

    const viewer = await logIn(`/runbooks/${id}`, await createToken("runbook-reader", "viewer"));
    await see(viewer, "#notices", "Held by lab");
    assert.equal(await viewer.locator("main button").count(), 0);

    await confirm(page, "Continue");
    await see(page, "#notices", "Held by shop");
    await expectGrid(page, "lab, 1, passed, passed", "shop, 2, stopped, waiting", "bank, 2, waiting, waiting");
    await confirm(page, "Skip the step");
    await see(page, "#notices", "Held by bank");
    await confirm(page, "Skip the cluster");
    await see(page, "#state", "done");
    await expectGrid(viewer, "lab, 1, passed, passed", "shop, 2, skipped, passed", "bank, 2, skipped, skipped");
    assert.equal(await page.locator("main button").count(), 0);

    await page.locator("#cluster-shop a").last().click();
    await see(page, ".heading", /flush on shop.*step 2\/2 of to-5\.0/);
  });
}

export async function heldRunbookIsAccessibleAndCancelled() {
  const steps = [STEPS[0], { ...STEPS[1], force: true }, ...Array(4).fill(STEPS[1])];
  const runbook = { name: "six-steps", steps, groups: [["lab"], ["shop"]] };
  await withRunbook(runbook, await createToken("runbook-author", "operator"), async (id) => {
    const pages = await Promise.all(LOOKS.map((look) => logIn("/runbooks", settings.token, look)));
    for (const page of pages) {
      await see(page, `#runbook-${id}`, "held");
      assert.deepEqual(await flaws(page), []);
      await page.goto(`/runbooks/${id}`);
      await see(page, "#notices", /Held by lab.*A second operator must approve 2 steps/);
      assert.deepEqual(await flaws(page), []);
    }
    await confirm(pages[1], "Cancel the runbook");
    await see(pages[0], "#state", "cancelled");
    const rest = Array(5).fill("cancelled").join(", ");
    await expectGrid(pages[0], `lab, 1, stopped, ${rest}`, `shop, 2, cancelled, ${rest}`);
    assert.equal(await pages[0].textContent("#notices"), "");
  });
}
