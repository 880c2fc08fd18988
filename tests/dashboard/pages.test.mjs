// The pages of the fleet, a cluster, schedules and tokens.
import assert from "node:assert/strict";
import { api, createToken, flaws, logIn, LOOKS, see, settings, submit, violations, waitFor, waitForTask } from "./browser.mjs";

function expectRows(page, names) {
  const rows = () => page.locator("#clusters tbody b a").allTextContents();
  return waitFor(`the rows ${names}`, async () => String(await rows()) === String(names));
}

export async function failuresMoveAClusterToTheTop() {
  const [fleet, cluster] = [await logIn("/"), await logIn("/clusters/lab")];
  await see(cluster, "#figures", /^3 of 3nodes are available1more node may fail/);
  await see(cluster, "#figures", "4.1.9");
  await see(cluster, "#keyspaces tr", /shop.*protected at LOCAL_QUORUM/);
  await expectRows(fleet, ["bank", "lab", "shop"]);
  const [first, second] = (await api("GET", "clusters/lab")).nodes.map((it) => it.address);
  const service = async (verb, host) =>
    waitForTask(await submit("lab", { command: "run", words: ["service", "cassandra", verb], impact: "none", host }));
  try {
    await service("stop", [first]);
    await see(cluster, "#figures", /^2 of 3nodes are available0more nodes may/);
    await see(cluster, ".ring", "1 node unavailable");
    await see(fleet, "#cluster-lab", /node down.*2\/3none/);
    await expectRows(fleet, ["lab", "bank", "shop"]);
    await service("stop", [second]);
    await see(cluster, "#notices", /Quorum is lost.*cannot serve LOCAL_QUORUM in dc1/);
    await cluster.locator(".nodes a", { hasText: first }).click();
    await see(cluster, "#node", /down.*Host id/);
    assert.deepEqual([...(await violations(fleet)), ...(await violations(cluster))], []);
  } finally {
    await service("start", [first, second]);
  }
  await see(fleet, "#cluster-lab", "healthy");
}

export async function findingIsDeclinedAndAccepted() {
  const save = async (healing) => {
    const { settings: saved, labels } = await api("GET", "clusters/lab");
    const headers = { authorization: `Bearer ${settings.token}`, "if-match": "*" };
    const body = JSON.stringify({ settings: { ...saved, ...healing }, labels });
    assert.ok((await fetch(`${settings.url}/api/v1/clusters/lab`, { method: "PUT", headers, body })).ok);
  };
  const [page, viewer] = [await logIn("/"), await logIn("/findings", await createToken("onlooker", "viewer"))];
  await see(viewer, "main", "No open findings");
  try {
    await save({ heal: "seeds-drift=propose", "heal-wait": "seeds-drift=0s" });
    await see(page, "#cluster-lab", /^has findings.*no backup known.*1 open finding/);
    await page.getByRole("link", { name: "See the findings" }).click();
    await see(page, "#finding-f1", /has no seed in dc1.*quorate seeds -c lab.*set to propose/s);
    await see(viewer, "#finding-f1", "open");
    assert.equal(await viewer.locator("#accept-f1, #decline-f1").count(), 0);
    assert.deepEqual(await violations(page), []);
    await page.click("#decline-f1");
    await see(viewer, "#finding-f1", "declined");
    await page.click("#accept-f1");
    await page.getByRole("dialog").getByRole("button", { name: "Accept" }).click();
    await see(viewer, "#ended-findings", "repaired");
    assert.deepEqual(await violations(viewer), []);
  } finally {
    await save({ heal: "all=off" });
  }
}

export async function overdueRepairIsShownUntilItEnds() {
  const [fleet, cluster] = [await logIn("/"), await logIn("/clusters/lab")];
  await see(cluster, "#repairs tr", /^newshop.ordersnevernever10din \d+ days/);
  await see(cluster, "#backup", /not scheduled.*No complete backup is known/);
  const changeSchema = async (statements) => {
    const headers = { authorization: `Bearer ${settings.token}` };
    const answer = await fetch(`${settings.url}/api/v1/clusters/lab/cql`, { method: "POST", headers, body: JSON.stringify({ statements }) });
    assert.match(await answer.text(), /event: end/);
    // The server itself would read the tables only with the ring.
    await api("GET", "clusters/lab/repairs");
  };
  try {
    await changeSchema(`CREATE KEYSPACE brief WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};
      CREATE TABLE brief.queue (id int PRIMARY KEY) WITH gc_grace_seconds = 1`);
    await see(cluster, "#notices", /Repair is overdue.*brief/);
    await see(cluster, "#repairs tbody tr:first-child", /^overduebrief.queuenevernever1s/);
    await see(fleet, "#cluster-lab", /^overdue.*repair overdue/);
    assert.deepEqual(await violations(cluster), []);
  } finally {
    await changeSchema("DROP KEYSPACE brief");
  }
  await see(fleet, "#cluster-lab", "healthy");
}

export async function fleetIsSearchedAndFiltered() {
  const page = await logIn("/");
  await see(page, "#connection", "live");
  await page.getByLabel("Label env").selectOption("env=test");
  await expectRows(page, ["lab", "shop"]);
  await page.locator("h1").click();
  await page.keyboard.type("/SHO");
  await expectRows(page, ["shop"]);
  await page.keyboard.type("e");
  await see(page, "#clusters", "No cluster matches");
  await page.keyboard.press("Backspace");
  await expectRows(page, ["shop"]);
  await page.reload();
  await expectRows(page, ["shop"]);
}

export async function hiddenTabClaimsNoState() {
  const id = await submit("shop", { command: "status" });
  const page = await logIn(`/jobs/${id}`);
  const setHidden = (value) => {
    Object.defineProperty(document, "hidden", { value, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
  };
  await see(page, "#state", "done");
  await page.evaluate(setHidden, true);
  assert.equal(await page.title(), "status on shop · quorate");
  await page.evaluate(setHidden, false);
  await see(page, "#connection", "live");
  assert.match(await page.title(), /^done 3\/3/);
}

export async function scheduleAppearsInTheCalendar() {
  const page = await logIn("/run?cluster=shop&command=flush");
  await page.click("#show-plan");
  await page.locator("#run").waitFor();
  await page.waitForLoadState();
  await page.getByRole("link", { name: "Commands" }).click();
  await see(page, "h1", "Run a command");
  await page.goBack();
  await page.click("#show-plan");
  await page.click("#schedule");
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Name").fill("weekly");
  await dialog.getByLabel("When").fill("61 2 * * WED");
  await dialog.getByLabel("Overdue after").fill("1s");
  await page.keyboard.press("Enter");
  await see(page, "#toasts", "cron");
  await dialog.getByLabel("When").fill("30 2 * * WED");
  await page.keyboard.press("Enter");
  await see(page, ".title", "overdue");
  await page.goBack();
  await see(page, "h1", "flush on shop");
  await page.goto("/schedules");
  await see(page, "#notices", "1 schedule overdue");
  await see(page, "#schedule-weekly", /02:30.*Wednesday/);
  await page.click("#later");
  await page.locator("#earlier").waitFor();
  const days = await page.locator(".calendar li:has(a)").allTextContents();
  assert.equal(days.filter((it) => /^Wed \d+ \w+02:30 weekly \(overdue\)$/.test(it)).length, 4, String(days));
  await page.goto("/schedules/weekly");
  await page.getByRole("button", { name: "Pause" }).click();
  await see(page, ".title", "paused");
  assert.equal(await page.locator(".calendar a").count(), 0);
  await page.getByRole("button", { name: "Remove…" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Remove" }).click();
  await page.waitForURL("/schedules");
  assert.doesNotMatch(await page.innerText("main"), /weekly/);
}

export async function revokedTokenEndsItsLogin() {
  const admin = await logIn("/tokens");
  await admin.getByLabel("Name").fill("wall");
  await admin.getByLabel("Only clusters with these labels").fill("env");
  await admin.keyboard.press("Enter");
  await see(admin, "#problem", "expected KEY=VALUE");
  await admin.getByLabel("Only clusters with these labels").fill("env=prod");
  await admin.keyboard.press("Enter");
  const wall = await logIn("/", await admin.textContent("#secret"));
  await expectRows(wall, ["bank"]);
  await admin.locator("#revoke-wall").click();
  await admin.getByRole("dialog").getByRole("button", { name: "Revoke" }).click();
  await see(wall, "h1", "Log in");
  await admin.locator("#token-wall").waitFor({ state: "detached" });
  await admin.goto("/audit");
  await see(admin, "#entries tr", /wall.*logged in to the dashboard from 127.0.0.1/);
  await see(admin, "#entries tr", /admin.*token wall is revoked/);
  assert.match(await admin.innerText(".heading code.line"), /^\d+:[0-9a-f]{64}$/, "the value of --head");
}

export async function everyPageIsAccessibleAndFitsAPhone() {
  const task = await submit("shop", { command: "status" });
  await api("PUT", "schedules/daily", { cluster: "shop", request: { command: "status" }, cron: "0 0 1,15 * *", zone: "UTC" });
  await api("PUT", "clusters/bank/suspension", { reason: "audit", duration: "1h" }, await createToken("auditor", "operator"));
  await waitForTask(task);
  const paths = ["/", "/clusters/shop", "/jobs", `/jobs/${task}`, "/queues", "/schedules", "/schedules/daily", "/findings", "/audit"];
  paths.push("/tokens", "/run", "/jobs/missing", "/login", "/run?cluster=shop&command=repair");
  const found = [];
  const check = async (look) => {
    const page = await logIn("/", settings.token, look);
    for (const path of [...paths, "the plan"]) {
      if (path.startsWith("/")) await page.goto(path);
      else await page.click("#show-plan").then(() => page.locator("#run").waitFor());
      found.push(...(await flaws(page)));
    }
    return page;
  };
  const [page] = await Promise.all(LOOKS.map(check)).finally(() => api("DELETE", "clusters/bank/suspension"));
  assert.deepEqual(found, []);
  const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
  const light = await background();
  await page.click("#theme");
  await page.goto("/");
  assert.notEqual(await background(), light);
}
