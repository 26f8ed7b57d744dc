import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import type { TestHost } from "@flotilla/test-support";
import { HOST_NAME } from "./projects.js";

/** Sends 20 requests a second, each on a new connection, and prints the answers when its input ends. */
const VISITOR = `
const options = { agent: false, headers: { host: "${HOST_NAME}" } };
const ask = (host) => new Promise((resolve, reject) => {
  http.get({ ...options, host, signal: AbortSignal.timeout(5000) }, resolve).on("error", reject);
}).then(async (response) => {
  const body = (await response.toArray()).join("");
  return response.statusCode === 200 ? body : null;
}).catch(() => null);
const [hosts, answers] = [process.argv.slice(1), []];
const timer = setInterval(() => answers.push(ask(hosts[answers.length % hosts.length])), 50);
process.stdin.resume().on("end", async () => {
  clearInterval(timer);
  console.log(JSON.stringify(await Promise.all(answers)));
});
console.error("ready");`;

/** Visits each host's proxy in turn while `work` runs. Returns the answers, and null for each failure. */
export async function answersDuring(
  hosts: readonly TestHost[],
  work: () => Promise<unknown>,
): Promise<(string | null)[]> {
  const [command = "", ...enter] = hosts[0]!.enter;
  const addresses = hosts.map(({ ip }) => ip);
  const visitor = spawn(command, [...enter, process.execPath, "-e", VISITOR, ...addresses]);
  await once(visitor.stderr, "readable");
  await work().finally(() => visitor.stdin.end());
  return JSON.parse(await text(visitor.stdout));
}
