// node load.mjs FILE URL…: requests each URL steadily until standard input ends, and adds expensive
// requests while FILE exists. Prints a line for each request.
import { once } from "node:events";
import { existsSync } from "node:fs";
import { Agent, request } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const [busyFile, ...urls] = process.argv.slice(2);
const agent = new Agent({ keepAlive: true });
let end = Date.now() + 600_000;

async function send(url) {
  const signal = AbortSignal.timeout(60_000);
  const pending = request(url, { agent, signal, headers: { host: "shop.example.com" } });
  const answer = await once(pending.on("error", () => {}).end(), "response")
    .then(async ([response]) => `${response.statusCode} ${(await text(response)).trim()}`)
    .catch(String);
  console.log(answer);
}

async function steady(url) {
  while (Date.now() < end) await Promise.all([send(url), sleep(150)]);
}

async function expensive(url) {
  while (Date.now() < end) await (existsSync(busyFile) ? send(`${url}cgi-bin/work`) : sleep(50));
}

const clients = urls.flatMap((url) => [steady(url), expensive(url), expensive(url)]);
await text(process.stdin);
end = 0;
await Promise.all(clients);
agent.destroy();
