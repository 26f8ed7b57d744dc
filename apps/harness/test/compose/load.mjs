// Places orders over HTTPS at a steady rate until standard input ends. Prints one JSON line for each.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { Agent, request } from "node:https";
import { text } from "node:stream/consumers";

const INTERVAL_MS = Number(process.env["ORDER_INTERVAL_MS"] ?? 100);
const IN_FLIGHT_MAX = 8;
const REQUESTS_MAX = 10_000;

const [caFile, timeoutMs, ...proxies] = process.argv.slice(2);
const name = "shop.example.com";
const agent = new Agent({ keepAlive: true, ca: readFileSync(caFile), servername: name });
const inFlight = new Set();
let sent = 0;

async function order(host) {
  const id = randomUUID();
  const sentAt = Date.now();
  const signal = AbortSignal.timeout(Number(timeoutMs));
  const options = { host, agent, signal, method: "POST", headers: { host: name } };
  const pending = request({ ...options, path: `/cgi-bin/order?${id}` });
  const answer = await once(pending.on("error", () => {}).end("order"), "response")
    .then(async ([response]) => `${response.statusCode} ${await text(response)}`)
    .catch(String);
  console.log(JSON.stringify({ id, host, answer, sentAt }));
}

const timer = setInterval(() => {
  if (inFlight.size >= IN_FLIGHT_MAX || sent >= REQUESTS_MAX) return;
  const task = order(proxies[sent++ % proxies.length]).finally(() => inFlight.delete(task));
  inFlight.add(task);
}, INTERVAL_MS);
await text(process.stdin);
clearInterval(timer);
await Promise.all(inFlight);
agent.destroy();
