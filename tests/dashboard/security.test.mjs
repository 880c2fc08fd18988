// Text stays text, other sites can do nothing, and roles hold.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { api, createToken, logIn, newPage, see, settings, submit, waitFor, waitForTask } from "./browser.mjs";

const MARKUP = `<img src=x onerror=alert(1)>"'</pre></textarea>&amp;`;
const INJECTED = "main img, main script, main i, #injected";

async function formToken(page) {
  return page.locator("#act [name=form-token]").inputValue();
}

export async function markupStaysText() {
  const page = await logIn("/run?cluster=lab");
  await page.getByRole("button", { name: "Greet <b id=injected>everybody</b>" }).click();
  await see(page, ".help", "<script>alert(2)</script>");
  assert.equal(await page.getByLabel("--word").getAttribute("placeholder"), '"><i>');
  await page.getByLabel("--word").fill(MARKUP);
  await page.click("#show-plan");
  await see(page, "#command-line", "<img src=x");
  assert.equal(await page.getByLabel("--word").inputValue(), MARKUP);
  assert.equal(await page.locator(INJECTED).count(), 0);
  await page.click("#run");
  await see(page, "#state", "done");
  assert.equal(await page.textContent("#output-out"), `${MARKUP}\n␛[31mred\ufffd\n`);
  const raw = await page.request.get(await page.locator(".output-title a").first().getAttribute("href"));
  assert.equal(raw.headers()["content-type"], "text/plain; charset=utf-8");
  assert.ok((await raw.text()).startsWith(MARKUP));
  await api("PUT", "clusters/lab/suspension", { reason: MARKUP, duration: "1h" });
  const [job, encoded] = [page.url(), encodeURIComponent(MARKUP)];
  for (const path of [job, "/jobs", "/clusters/lab", "/queues", "/audit", `/clusters/${encoded}`, `/schedules?cluster=${encoded}`]) {
    await page.goto(path);
    await see(page, "main", "<img src=x onerror=alert(1)>");
    assert.equal(await page.locator(INJECTED).count(), 0, path);
  }
  await api("DELETE", "clusters/lab/suspension");
}

export async function policyBlocksInlineScripts() {
  const page = await logIn("/");
  const policy = (await page.request.get("/")).headers()["content-security-policy"];
  assert.match(policy, /script-src 'self';.*frame-ancestors 'none'/);
  assert.doesNotMatch(policy, /unsafe/);
  await page.evaluate(() => document.body.append(Object.assign(document.createElement("script"), { text: "window.ran = 1" })));
  await waitFor("the violation's report", () => page.faults.splice(0).length);
  assert.equal(await page.evaluate(() => window.ran), undefined);
}

export async function crossSiteRequestsAreRefused() {
  const page = await logIn("/");
  const fields = { "form-token": await formToken(page), reason: "forged", duration: "1h" };
  const inputs = Object.entries(fields).map(([name, value]) => `<input name="${name}" value="${value}">`);
  // Another port is the same site to a cookie, so the browser sends it. The form even has the token.
  const other = createServer((_, response) => {
    response.setHeader("content-type", "text/html");
    response.end(`<form method="post" action="${settings.url}/clusters/shop/suspend">${inputs.join("")}<button>Go`);
  }).listen(0, "127.0.0.1");
  await once(other, "listening");
  await page.goto(`http://127.0.0.1:${other.address().port}/`).finally(() => other.close());
  await page.click("button");
  await see(page, "#problem", "a page of another site made this request");

  const post = async (path, options) => (await page.request.post(path, options)).status();
  assert.equal(await post("/clusters/shop/suspend", { form: { ...fields, "form-token": "" } }), 403);
  assert.equal(await post("/clusters/shop/suspend", { form: fields, headers: { origin: "https://other.example" } }), 403);
  assert.equal(await post("/login", { form: { token: settings.token }, headers: { "sec-fetch-site": "cross-site" } }), 403);
  assert.equal((await page.request.put(`/uploads/${"0".repeat(64)}`, { data: "x" })).status(), 403);
  const headers = { authorization: `Bearer ${settings.token}`, "sec-fetch-site": "cross-site" };
  assert.equal(await post("/api/v1/tasks", { data: { cluster: "shop", request: { command: "status" } }, headers }), 403);
  assert.equal((await page.request.get("/api/v1/me")).status(), 401, "the cookie is only for pages");
  assert.equal((await api("GET", "clusters/shop")).suspension, null);
  await page.goto("/audit");
  await see(page, "#entries", "403 cross-site");
}

export async function loginLeadsOnlyToThisServer() {
  const page = await newPage();
  await page.goto("/queues");
  await page.getByLabel("Token").fill("qrt_wrong");
  await page.keyboard.press("Enter");
  await see(page, "#problem", "does not know this token");
  assert.ok(!(await page.content()).includes("qrt_wrong"));
  const token = await createToken("visitor", "viewer");
  for (const [next, expected] of [["/jobs?state=done", "/jobs?state=done"], ["//other.example", "/"], ["/\\other.example", "/"], ["https://other.example", "/"]]) {
    const answer = await page.request.post("/login", { form: { token: ` ${token}\n`, next }, maxRedirects: 0 });
    assert.equal(answer.headers().location, expected);
  }
  const [cookie] = await page.context().cookies();
  assert.ok(cookie.httpOnly && cookie.sameSite === "Lax" && !cookie.value.includes(token));
  assert.ok(!JSON.stringify(await api("GET", "audit?tail=true")).includes(cookie.value));
  await page.goto("/");
  await page.getByRole("button", { name: "Log out" }).click();
  await see(page, "h1", "Log in");
  await page.context().addCookies([cookie]);
  await page.goto("/");
  assert.equal(new URL(page.url()).pathname, "/login");
}

export async function aLoginReplacesOneFromAnotherPort() {
  const [cookie] = await (await logIn("/")).context().cookies();
  const page = await newPage();
  await page.context().addCookies([{ ...cookie, name: "quorate_login_1" }]);
  assert.equal((await page.request.get("/tokens")).status(), 200);
  await page.request.post("/login", { form: { token: await createToken("successor", "viewer") } });
  assert.equal((await page.request.get("/tokens")).status(), 403);
  await see(await logIn("/audit"), "#entries tr", /admin.*logged out/);
  const logouts = (await api("GET", "audit?tail=true")).items.filter((it) => it.event.event === "logged-out");
  assert.doesNotMatch(JSON.stringify(logouts), /successor/);
}

export async function rolesAndScopesHold() {
  const hidden = await submit("bank", { command: "status" });
  await waitForTask(hidden);
  await api("PUT", "schedules/hidden", { cluster: "bank", request: { command: "status" }, cron: "@yearly", zone: "UTC" });
  const waiting = await submit("shop", { command: "status", force: true }, await createToken("asker", "operator"));
  const admin = await logIn("/");
  await see(admin, "#connection", "live");
  const viewer = await logIn("/", await createToken("reader", "viewer", { labels: { env: "test" } }));
  const limited = await logIn("/run", await createToken("flusher", "operator", { commands: ["flush"] }));
  assert.deepEqual(await limited.locator(".commands b").allTextContents(), ["flush"]);
  for (const path of ["/", "/jobs", "/jobs?cluster=bank", "/queues", "/schedules", "/findings"]) {
    await viewer.goto(path);
    await see(viewer, "#connection", "live");
    assert.doesNotMatch(await viewer.innerText("main"), /bank|hidden/, path);
  }
  const refused = { "/clusters/bank": 404, [`/jobs/${hidden}`]: 404, [`/jobs/${hidden}/output?node=a`]: 404, "/schedules/hidden": 404 };
  for (const [path, status] of Object.entries({ ...refused, "/run": 403, "/audit": 403, "/tokens": 403 })) {
    assert.equal((await viewer.request.get(path)).status(), status, path);
  }
  for (const page of [viewer, limited]) {
    await page.goto(`/jobs/${waiting}`);
    assert.equal(await page.locator("main button").count(), 0);
    const form = { "form-token": await formToken(page), name: "more", role: "admin", reason: "no", duration: "1h" };
    const verbs = ["approve", "front", "cancel", "stop", "pause", "continue"].map((verb) => `/jobs/${waiting}/${verb}`);
    for (const path of [...verbs, "/clusters/shop/suspend", "/tokens", "/tokens/asker/revoke", "/run?cluster=shop&command=restart"]) {
      assert.equal((await page.request.post(path, { form })).status(), 403, path);
    }
  }
  await api("POST", `tasks/${waiting}/instructions`, { instruction: "cancel" });
  await api("DELETE", "tokens/asker");
}
