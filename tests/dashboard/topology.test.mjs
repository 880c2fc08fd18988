// Topology changes through the forms.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { api, logIn, see, settings, violations, waitFor } from "./browser.mjs";

const STREAMING = /streamed [\d.]+ \w+ of [\d.]+ \w+, about \S+ left/;

/** Returns the address of a spare machine, from the commands that the cluster's demo has printed. */
function spareOf(cluster) {
  return readFileSync(`${settings.directory}/demo-${cluster}.log`, "utf8").match(/shrink .*--node (\S+)/)[1];
}

async function isMember(cluster, address) {
  return (await api("GET", `clusters/${cluster}`)).nodes.some((node) => node.address === address);
}

async function planAndRun(page) {
  await page.click("#show-plan");
  await page.locator(".stage", { hasText: "changes the topology" }).waitFor();
  await page.click("#run:enabled");
}

export async function growsFromAFileAndShrinksAfterConsent() {
  const [page, spare] = [await logIn("/run?cluster=shop&command=grow"), spareOf("shop")];
  const file = { name: "hosts.txt", mimeType: "text/plain", buffer: Buffer.from(`\ufeff${spare} rack=rack1\r\n`) };
  await page.getByLabel("Upload a file for --new-hosts").setInputFiles(file);
  await see(page, "#toasts", "hosts.txt is uploaded");
  await planAndRun(page);
  await see(page, "main", STREAMING);
  await see(page, "#job-notices", "5 stages done");
  await waitFor("the spare in the ring", () => isMember("shop", spare));

  await page.goto("/run?cluster=shop&command=shrink");
  await page.fill("[name='arg:node']", spare);
  await planAndRun(page);
  await see(page, "#job-notices", "The ring is unchanged");
  await page.getByRole("button", { name: "Continue…" }).click();
  await see(page, ":popover-open", "Stage cleanup is irreversible");
  assert.deepEqual(await violations(page), []);
  await page.getByRole("dialog").getByRole("button", { name: "Continue" }).click();
  await see(page, "main", STREAMING);
  await see(page, "#job-notices", "5 stages done");
  await waitFor("a ring without the spare", async () => !(await isMember("shop", spare)));
}
