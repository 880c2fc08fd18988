// Takes the screenshots of the docs.
import { fileURLToPath } from "node:url";
import { browser, logIn, see, settings } from "./browser.mjs";
import { fillHistory, fillShowcase } from "./showcase.mjs";

async function capture(name, path, { colorScheme = "light", height, last, prepare, token = settings.token }) {
  const page = await logIn(path, token, { colorScheme, viewport: { width: 1280, height } });
  await (prepare ? prepare(page) : see(page, "#connection", "live"));
  const box = last && (await page.locator(last).boundingBox());
  const clip = { x: 0, y: 0, width: 1280, height: box ? box.y + box.height + 12 : height };
  await page.screenshot({ clip, path: fileURLToPath(new URL(`../../docs/images/${name}.png`, import.meta.url)) });
  await page.close();
}

async function showPlan(page) {
  await page.click("#show-plan");
  await page.locator("#run").waitFor();
  await page.evaluate(() => scrollTo(0, 0));
}

const node = await fillHistory("analytics");
const showing = (last, text) => ({ height: 1200, last, prepare: (page) => see(page, last, text) });
await capture("repairs", "/clusters/analytics/repairs", showing("#repairs", "min ago"));
await capture("backups", "/clusters/analytics/backups", showing("#stored", "pinned"));
await capture("node", `/clusters/analytics/nodes/${node}`, showing("#columns", "Streams"));
const { restart, token } = await fillShowcase();
await capture("job", `/jobs/${restart}`, { colorScheme: "dark", height: 2000, last: "#timeline", token });
await capture("fleet", "/", { height: 1000, last: "#clusters" });
await capture("cluster", "/clusters/payments", { height: 820, token });
await capture("plan", "/run?cluster=catalog&command=restart", { height: 900, prepare: showPlan, token });
await capture("schedules", "/schedules", { height: 920 });
await browser.close();
