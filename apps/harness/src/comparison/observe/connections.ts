// Observes who answers on each port and to each name, and which address that server sees.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { containerOf, type History, portsOf, targetsOf } from "../history/history.js";
import type { Server } from "../server.js";
import { MACHINE_IPV6, rangeOf } from "./addresses.js";
import { type Facts, merge } from "./facts.js";
import PROBE from "./probe.sh?raw";
import type { Running } from "./processes.js";

interface Client {
  readonly name: string;
  /** Names the aspects. */
  readonly route: "IPv4" | "IPv6" | "loopback" | "peer";
  /** The prefix that runs a command in its namespaces. */
  readonly enter: readonly string[];
  readonly targets: readonly string[];
}

async function probe({ name, route, enter, targets }: Client): Promise<Facts> {
  if (targets.length === 0) return {};
  const [command = "", ...args] = [
    ...enter,
    "/bin/busybox",
    "sh",
    "-c",
    PROBE,
    "probe",
    ...targets,
  ];
  const { stdout } = await promisify(execFile)(command, args, { env: { PATH: "/usr/bin:/bin" } });

  const facts: Facts = {};
  for (const line of stdout.trim().split("\n")) {
    const [target, server, source] = line.split(" ");
    const answer = source ? `${server} sees ${rangeOf(source)}` : "none";
    facts[`${name} requests ${target}`] = { [`${route} answer`]: answer };
  }
  return facts;
}

/** Each `web` requests its `db` and the other projects' `web`, whether or not they share a network. */
function peersOf(name: string, { projects }: History): string[] {
  const all = targetsOf(projects);
  const own = all.find((target) => containerOf(target) === name);
  return all.flatMap((peer) => {
    if (peer === own) return [];
    if (peer.project === own?.project) return peer.service;
    return peer.service === "web" && own?.service === "web" ? containerOf(peer) : [];
  });
}

/** Sends requests from outside, from the machine, and from each running container. */
export async function connectionFacts(
  { network, machine }: Server,
  history: History,
  running: readonly Running[],
): Promise<Facts> {
  const { host } = machine;
  const portsAt = (address: string): string[] =>
    portsOf(history).map((port) => `${address}:${port}`);
  const clients: Client[] = [
    { name: "a client", route: "IPv4", enter: network.enter, targets: portsAt(host.ip) },
    {
      name: "a client",
      route: "IPv6",
      enter: network.enter,
      targets: portsAt(`[${MACHINE_IPV6}]`),
    },
    { name: "the machine", route: "loopback", enter: host.enter, targets: portsAt("127.0.0.1") },
  ];
  for (const { name, path } of running) {
    const enter = [
      "nsenter",
      `--net=${path}/ns/net`,
      `--pid=${path}/ns/pid`,
      `--root=${path}/root`,
    ];
    clients.push({ name, route: "peer", enter, targets: peersOf(name, history) });
  }
  return merge(...(await Promise.all(clients.map(probe))));
}
