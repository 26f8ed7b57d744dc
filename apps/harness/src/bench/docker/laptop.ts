import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestHost, type TestNetwork, waitFor } from "@flotilla/test-support";
import { REPOSITORY } from "../../cluster/executables.js";
import type { Machine } from "./machine.js";
import { HOST_NAME } from "./projects.js";
import { REGISTRY } from "./registry.js";

const ROUND_TRIP_MS = 50;

/** Installs wirefilter and the proxy, unless the host has them. */
export function installLaptopTools(): void {
  const script = 'command -v wirefilter && command -v caddy || sh "$0" vde2 caddy';
  execFileSync("sh", ["-c", script, join(REPOSITORY, "scripts/apt-install.sh")]);
}

/** Replaces a machine's cable with two taps and a delay between them. Some kernels lack netem. */
export async function moveAway(laptop: Machine, network: TestNetwork): Promise<Disposable> {
  const { host } = laptop;
  const ip = (enter: readonly string[], ...commands: string[]): Buffer =>
    execFileSync(enter[0]!, [...enter.slice(1), "ip", "-batch", "-"], {
      input: commands.join("\n"),
    });
  const tap = ["tuntap add far mode tap", "link set far up"];
  ip(
    host.enter,
    "address flush dev eth0",
    "link set eth0 down",
    ...tap,
    `address add ${host.ip}/24 dev far`,
  );
  ip(network.enter, ...tap, "link set far master br0");
  const plug = (enter: readonly string[]): string[] => [...enter, "vde_plug", "tap://far"];
  const delay = ["wirefilter", "-d", String(ROUND_TRIP_MS / 2)];
  const wire = [...plug(host.enter), "=", ...delay, "=", ...plug(network.enter)];
  // It makes a process group of its own.
  const { pid } = spawn("dpipe", wire, { stdio: "ignore" });
  const cut = (): void => void process.kill(-pid!, "SIGKILL");
  try {
    await waitFor(`a round trip of ${ROUND_TRIP_MS} ms`, async () => {
      const curl = ["curl", "--silent", "--max-time", "2", "--write-out", "%{time_connect}"];
      const ms = 1_000 * Number(await laptop.run([...curl, `http://${REGISTRY}`, "-o/dev/null"]));
      return ms >= ROUND_TRIP_MS && ms < 1.2 * ROUND_TRIP_MS;
    });
  } catch (error) {
    cut();
    throw error;
  }
  return { [Symbol.dispose]: cut };
}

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
