// Fills the server of the screenshots with schedules, jobs and faults.
import { api, createToken, submit, waitFor, waitForTask } from "./browser.mjs";

/** Gives a cluster backups, a snapshot, a finished repair and a running one. Returns a node's address. */
export async function fillHistory(cluster) {
  const run = async (command, given) => {
    const id = await submit(cluster, { command, arguments: given });
    await waitForTask(id);
    return id;
  };
  const kept = await run("backup", { label: "before-upgrade" });
  await run("backups", { action: "pin", tag: `before-upgrade-${kept}` });
  await run("backup", { label: "nightly" });
  await run("backups", { action: "verify" });
  await run("backup", { label: "hourly", table: "shop.orders" });
  await run("backup", { label: "nightly" });
  await run("snapshot", { tag: "before-migration" });
  await run("repair", { segments: "1" });
  const repair = await submit(cluster, { command: "repair", arguments: { table: "shop", segments: "100", intensity: "0.25" } });
  await waitFor("the repair to advance", async () => (await api("GET", `tasks/${repair}`)).job?.total_percent >= 5);
  return (await api("GET", `clusters/${cluster}`)).nodes[0].address;
}

/** Returns the ids of a running restart and of a finished job, and an operator's token. */
export async function fillShowcase() {
  const schedule = (name, cluster, request, cron, more = {}) =>
    api("PUT", `schedules/${name}`, { cluster, request, cron, zone: "UTC", ...more });
  const repair = { command: "repair", arguments: { "keyspace-name": "shop" } };
  await schedule("orders-repair", "orders", repair, "0 2 * * SUN", { deadline: "8d" });
  await schedule("payments-repair", "payments", repair, "0 3 * * TUE,FRI", { deadline: "5d" });
  await schedule("orders-flush", "orders", { command: "flush" }, "30 0 * * *");
  await schedule("analytics-cleanup", "analytics", { command: "cleanup" }, "0 4 * * WED", { deadline: "1s" });
  const token = await createToken("on-call", "operator");
  await createToken("wall-screen", "viewer");
  const [node] = (await api("GET", "clusters/payments")).nodes.slice(2);
  const stop = { command: "run", words: ["service", "cassandra", "stop"], host: [node.address], impact: "none" };
  const status = await submit("orders", { command: "status" }, token);
  await Promise.all([waitForTask(status), waitForTask(await submit("payments", stop))]);
  await api("PUT", "clusters/staging/suspension", { reason: "load test until noon", duration: "4h" }, token);
  await waitFor("a node to be down", async () => (await api("GET", "clusters/payments")).health === "DOWN");
  const restart = await submit("orders", { command: "restart", max_concurrency: 2 }, token);
  await submit("orders", repair, token);
  await waitFor("half of the restart", async () => (await api("GET", `tasks/${restart}`)).job?.counts.done >= 10);
  return { restart, status, token };
}
