import { isIPv6 } from "node:net";
import { PREFIX, UNDERLAY_LINK } from "../names.js";
import { type HostState, type Pause, type PublishedPorts, usesUnderlay } from "../state.js";
import { chain, dynamicSet, type Entry } from "./objects.js";

/**
 * The first rule of the NAT chains, which see only a connection's first packet. A packet of a forgotten
 * connection is not a SYN, and still gets its reset.
 */
export const TO_PAUSES = "tcp flags & (syn | ack) == syn jump pauses";

/** Identifies a connection that is being opened, because each repeated SYN has the same random number. */
const CONNECTION = "tcp sequence";
/** The most connections that have a deadline of their own. Further ones wait until their pause ends. */
const DEADLINES_MAX = 65_536;
/** Longer than any client waits before it repeats a SYN. */
const REPEAT_MS_MAX = 130_000;

/** Returns the objects that drop the SYN packets to paused addresses and ports. A client repeats its SYN. */
export function pauseObjects(state: HostState): Entry[] {
  const { pauses = [] } = state;
  const tunnels = [`${PREFIX}-*`, ...(usesUnderlay(state) ? [UNDERLAY_LINK] : [])];
  const objects = [
    chain(
      "pauses",
      pauses.flatMap((pause) => pauseRules(pause, tunnels)),
    ),
  ];
  const waits = new Set(pauses.flatMap(({ waitMs }) => waitMs ?? []));
  if (waits.size === 0) return objects;
  return [
    ...objects,
    dynamicSet("paused_seen", CONNECTION, DEADLINES_MAX),
    dynamicSet("paused_waiting", CONNECTION, DEADLINES_MAX),
    ...[...waits].map(deadlineChain),
  ];
}

/** Returns a chain that drops a connection's packets for `waitMs` from its first, and then lets them pass. */
function deadlineChain(waitMs: number): Entry {
  const add = (set: string, forMs: number): string =>
    `add @${set} { ${CONNECTION} timeout ${Math.ceil(forMs / 1000)}s }`;
  const isNew = `${CONNECTION} != @paused_seen`;
  return chain(deadlineChainName(waitMs), [
    `${isNew} ${add("paused_waiting", waitMs)} ${add("paused_seen", waitMs + REPEAT_MS_MAX)}`,
    // A set was full.
    `${isNew} drop`,
    `${CONNECTION} @paused_waiting drop`,
  ]);
}

function deadlineChainName(waitMs: number): string {
  return `pause_${Math.ceil(waitMs / 1000)}s`;
}

function pauseRules(
  { addresses, ports, containers = [], untilMs, waitMs }: Pause,
  tunnels: readonly string[],
): string[] {
  const verdict = waitMs === undefined ? "drop" : `jump ${deadlineChainName(waitMs)}`;
  const targets = ports.filter(({ protocol }) => protocol === "tcp").map(portMatch);
  if (addresses.length > 0) targets.push(`ip daddr { ${[...new Set(addresses)].join(", ")} }`);
  for (const address of containers) {
    targets.push(...tunnels.map((link) => `iifname "${link}" ip daddr ${address}`));
  }
  // The kernel compares the time, so a pause ends even if no program removes its rules.
  return [...new Set(targets)].map(
    (target) => `${target} meta time < ${Math.ceil(untilMs / 1000)} ${verdict}`,
  );
}

function portMatch({ ip = "0.0.0.0", host, count }: PublishedPorts): string {
  const numbers = count === 1 ? host : `${host}-${host + count - 1}`;
  return `${addressMatch(ip)} tcp dport ${numbers} fib daddr type local`;
}

function addressMatch(ip: string): string {
  if (ip === "0.0.0.0") return "meta nfproto ipv4";
  if (ip === "::") return "meta nfproto ipv6";
  return `${isIPv6(ip) ? "ip6" : "ip"} daddr ${ip}`;
}
