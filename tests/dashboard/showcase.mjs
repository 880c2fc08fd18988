// Fills the server of the screenshots with schedules, jobs and faults.
import { api, createToken, submit, waitFor, waitForTask } from "./browser.mjs";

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
