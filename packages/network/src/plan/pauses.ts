import { isIPv6 } from "node:net";
import { PREFIX } from "../names.js";
import type { HostState, Pause, PublishedPorts } from "../state.js";
import { chain, type Entry } from "./objects.js";

/**
 * The first rule of the NAT chains, which see only a connection's first packet. A packet of a forgotten
 * connection is not a SYN, and still gets its reset.
 */
export const TO_PAUSES = "tcp flags & (syn | ack) == syn jump pauses";

/**
 * Returns the chain that drops the SYN packets to paused addresses and ports. A client repeats its SYN,
 * and the host keeps nothing of it, however many clients wait.
 */
export function pauseChain({ pauses = [] }: HostState): Entry {
  return chain("pauses", pauses.flatMap(pauseRules));
}

function pauseRules({ addresses, ports, containers = [], untilMs }: Pause): string[] {
  const targets = ports.filter(({ protocol }) => protocol === "tcp").map(portMatch);
  if (addresses.length > 0) targets.push(`ip daddr { ${[...new Set(addresses)].join(", ")} }`);
  for (const address of containers) targets.push(`iifname "${PREFIX}-*" ip daddr ${address}`);
  // The kernel compares the time, so a pause ends even if no program removes its rules.
  return [...new Set(targets)].map(
    (target) => `${target} meta time < ${Math.ceil(untilMs / 1000)} drop`,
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
