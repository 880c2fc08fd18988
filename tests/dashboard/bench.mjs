// Measures the page of a job on many nodes, or of a fleet of many clusters.
//
// The floor for drawing is the empty page of queues, and the floor for events is the API's stream.
import { loadavg } from "node:os";
import { api, browser, logIn, see, settings, submit, waitFor } from "./browser.mjs";

const LOADS = 9;
const FLEET_EVENTS = 30;
/** The concurrency of a job's first half, at which the mocks fill their core. That half has no goal. */
const BUSY_CONCURRENCY = 10;
const goals = [];

const quantile = (samples, share) => samples.toSorted((a, b) => a - b)[Math.floor(share * (samples.length - 1))];

function report(what, samples, unit, goal, floor) {
  const median = quantile(samples, 0.5);
  const spread = `p95 ${quantile(samples, 0.95).toFixed(1)}, n=${samples.length}`;
  const ratio = floor ? `; floor ${quantile(floor, 0.5).toFixed(1)}, ratio ${(median / quantile(floor, 0.5)).toFixed(1)}` : "";
  console.log(`  ${what}: ${median.toFixed(1)} ${unit} (${spread})${ratio}${goal ? `; goal ${goal}: ${median <= goal ? "met" : "MISSED"}` : ""}`);
  if (goal) goals.push(median <= goal);
}

/** Loads a page without any cache. Returns its bytes, and the time until it is whole and painted. */
async function load(page, path) {
  await page.goto("about:blank");
  await page.goto(path);
  return page.evaluate(async () => {
    await new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
    const [ms, files] = [performance.now(), performance.getEntriesByType("resource").filter((it) => it.name.includes("/assets/"))];
    const sizes = new Map([...performance.getEntriesByType("navigation"), ...files].map((it) => [it.name, it.decodedBodySize]));
    return { ms, bytes: [...sizes.values()].reduce((sum, it) => sum + it) };
  });
}

async function measureLoads(page, path) {
  const session = await page.context().newCDPSession(page);
  await session.send("Network.enable");
  await session.send("Network.setCacheDisabled", { cacheDisabled: true });
  const [own, floor] = [[], []];
  for (let run = 0; run < LOADS; run++) {
    own.push(await load(page, path));
    floor.push(await load(page, "/queues"));
  }
  report("size with styles and scripts", own.map((it) => it.bytes / 1000), "kB", 200);
  report("time until drawn", own.map((it) => it.ms), "ms", 1000, floor.map((it) => it.ms));
}

/** Notes each new text of an element, with the time at which it was painted. */
async function watchText(page, selector) {
  await see(page, "#connection", "live");
  await page.evaluate((selector) => {
    window.seen = [];
    document.addEventListener("drawn", () => {
      const text = document.querySelector(selector)?.textContent ?? "";
      // The page is changed in an animation frame, so the next task follows its painting.
      setTimeout(() => window.seen.push({ text, at: Date.now() }));
    });
  }, selector);
}

/** Yields the events of an API stream, each with its delay since it was recorded. */
async function* follow(path) {
  const response = await fetch(`${settings.url}/api/v1/${path}`, { headers: { authorization: `Bearer ${settings.token}` } });
  let rest = "";
  for await (const piece of response.body.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + piece).split("\n");
    rest = lines.pop();
    for (const line of lines.filter((it) => it.startsWith("data: "))) {
      const event = JSON.parse(line.slice(6));
      yield { ...event, at: Date.parse(event.time), delay: Date.now() - Date.parse(event.time) };
    }
  }
}

async function measureJob() {
  const id = await submit("large", { command: "run", arguments: { command: "uname" }, strategy: "quorum", max_concurrency: BUSY_CONCURRENCY });
  const page = await logIn(`/jobs/${id}`);
  await watchText(page, ".progress-text");
  const [confirmed, half] = [[], Math.floor(settings.size / 2)];
  for await (const event of follow(`tasks/${id}/events`)) {
    if (event.event !== "confirmed") continue;
    confirmed.push({ ...event, load: loadavg()[0] });
    if (confirmed.length === half) await api("POST", `tasks/${id}/instructions`, { instruction: "set", max_concurrency: 1 });
  }
  await see(page, "#job-notices", `all ${settings.size} nodes done`);
  const seen = await waitFor("the last frame", () => page.evaluate(() => window.seen.at(-1).text.startsWith("100") && window.seen));
  const finished = (text) => Number(/(\d+) of \d+ finished/.exec(text)?.[1]);
  const delays = confirmed.map((event, index) => seen.find((it) => finished(it.text) > index).at - event.at);
  const reportPart = (atATime, from, to, goal) => {
    const part = confirmed.slice(from, to);
    const rate = (1000 * (part.length - 1)) / (part.at(-1).at - part[0].at);
    console.log(`  ${atATime} at a time: ${rate.toFixed(1)} nodes a second, load average ${part.at(-1).load.toFixed(1)}`);
    report("  from a node's end to the screen", delays.slice(from, to), "ms", goal, part.map((it) => it.delay));
  };
  reportPart(BUSY_CONCURRENCY, 0, half);
  reportPart(1, half + BUSY_CONCURRENCY, settings.size, 200);
  await measureLoads(page, `/jobs/${id}`);
}

async function measureFleet() {
  const page = await logIn("/");
  await see(page, "#grid", `${settings.size} healthy`);
  await measureLoads(page, "/");
  await page.goto("/");
  await watchText(page, "#grid .legend");
  const [clusters, events] = [(await api("GET", "clusters?limit=1000")).items, follow("events")];
  await events.next();
  const [delays, floor] = [[], []];
  for (const { name } of clusters.reverse().slice(0, FLEET_EVENTS)) {
    const answer = api("PUT", `clusters/${name}/suspension`, { reason: "benchmark", duration: "1h" });
    let event;
    while (event?.event !== "suspended") event = (await events.next()).value;
    await answer;
    const find = (text) => window.seen.find((it) => it.text.includes(text));
    const shown = await waitFor("the suspension", () => page.evaluate(find, `${delays.length + 1} suspended`));
    delays.push(shown.at - event.at);
    floor.push(event.delay);
  }
  await events.return();
  report("from a suspension to the screen", delays, "ms", 200, floor);
}

const isJob = settings.mode === "bench-job";
console.log(`${isJob ? `a job on ${settings.size} nodes` : `${settings.size} clusters`} in Chromium ${browser.version()}:`);
await (isJob ? measureJob() : measureFleet());
await browser.close();
console.log(`  load average ${loadavg()[0].toFixed(1)}`);
console.log(`${goals.filter((it) => it).length} passed, ${goals.filter((it) => !it).length} failed`);
process.exit(goals.every((it) => it) ? 0 : 1);
