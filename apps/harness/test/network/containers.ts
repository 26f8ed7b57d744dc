import { existsSync, mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { run } from "../run.js";
import { BUSYBOX, type NetworkMachine } from "./cluster.js";

/** Serves the host name over HTTP on port 80. */
const SERVER = "mkdir /www; hostname > /www/index.html; exec httpd -f -h /www";

/** Returns the file of a container on a machine. `lines` go into [Container]. */
export function containerFile(machine: NetworkMachine, ...lines: string[]): string {
  const container = [`Image=${BUSYBOX}`, `Exec=sh -c "${SERVER}"`, "StopSignal=KILL", ...lines];
  return ["[Container]", ...container, "[X-Fleet]", `MachineID=${machine.id}`, ""].join("\n");
}

/** Waits until a unit is attached and healthy, and returns its attachment. */
export function attachmentOf(machine: NetworkMachine, name: string) {
  return waitFor(`${name} to be attached`, async () => {
    const { attachments } = await machine.api.network();
    return attachments.find(({ unit, healthy }) => unit === `${name}.service` && healthy);
  });
}

/** On the machine, this prefix runs a command in a container's network namespace. */
export function enterOf(machine: NetworkMachine, address: string): string[] {
  const name = `${machine.id.slice(0, 12)}-flotillav${address.split(".")[3]}`;
  return ["nsenter", `--net=/run/netns/${name}`];
}

/** Requests `HOST[:PORT]` from a container, and returns the body, or `refused`. */
export async function fetchFrom(machine: NetworkMachine, address: string, target: string) {
  const curl = ["curl", "-sS", "--noproxy", "*", "--max-time", "20", target];
  const { code, stdout, stderr } = await machine.exec(...enterOf(machine, address), ...curl);
  if (code === 0) return stdout.trim();
  return code === 7 ? "refused" : stderr.trim();
}

/** Starts a steady client in a container. The result stops it and returns its requests. */
export async function startLoad(
  machine: NetworkMachine,
  address: string,
  target: string,
  host = target,
) {
  const stop = join(mkdtempSync(join(machine.home, "load-")), "stop");
  const script = loadScript(target, host, stop, 600);
  const [command, ...args] = [...machine.enter, ...enterOf(machine, address), process.execPath];
  const running = run(command, [...args, "-e", script], { timeoutMs: 700_000 });
  await waitFor("the first answer", () => existsSync(`${stop}.started`));
  return async () => {
    writeFileSync(stop, "");
    const lines = (await running).stdout.trim().split("\n");
    return lines
      .map((line) => line.split(" "))
      .map(([start, end, body]) => ({ start: Number(start), end: Number(end), body }));
  };
}

function loadScript(target: string, host: string, stop: string, seconds: number): string {
  return `const { existsSync, writeFileSync } = require("fs");
const request = () => new Promise((resolve) => {
  const fail = (error) => resolve("error:" + error.code);
  const options = { agent: false, headers: { host: "${host}" }, signal: AbortSignal.timeout(20000) };
  require("http").get("http://${target}/", options, (response) => {
    response.on("error", fail).toArray().then((body) => resolve(body.join("").trim()), () => {});
  }).on("error", fail);
});
(async () => {
  for (const end = Date.now() + ${seconds * 1000}; Date.now() < end && !existsSync("${stop}"); ) {
    const start = Date.now();
    const body = await request();
    console.log(start, Date.now(), body);
    if (!body.startsWith("error")) writeFileSync("${stop}.started", "");
    await new Promise((resolve) => setTimeout(resolve, 25));
  }
})();`;
}
