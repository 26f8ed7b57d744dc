import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "@flotilla/client";
import { probePeer } from "@flotilla/network";
import { TUNNEL_PORTS } from "@flotilla/network/internal";
import type { PortCheck } from "../../features/operations/index.js";
import type { Problem } from "./problem.js";

/** A new machine's routes reach the others within this time. */
const TUNNEL_MS = 15_000;
const TUNNEL_PROBE_MS = 1_000;
const FIREWALLS = "in the firewalls of both machines and of your provider";

/** Returns the problems that the port checks have found. A manager that is down stops no set-up. */
export function portProblems(checks: readonly PortCheck[]): Problem[] {
  return checks.flatMap(({ api, outcome, closed }): Problem[] => {
    if (outcome === "unreachable") {
      const hint = `if it is up, allow that TCP port ${FIREWALLS}`;
      return [{ severity: "error", what: `cannot reach the manager at ${api}`, hint }];
    }
    return closed.map(({ from, to, protocol, port }) => ({
      severity: "fatal",
      what: `${from} cannot reach ${protocol} port ${port} of ${to}`,
      hint: `allow the traffic ${FIREWALLS}`,
    }));
  });
}

/** Probes the other machines through the tunnel, if it exists. An answer needs both directions. */
export async function tunnelProblems(client: Client): Promise<Problem[]> {
  const answers = await Promise.all([client.health(), client.network()]).catch(() => undefined);
  // The daemon is stopped.
  if (answers === undefined) return [];
  const [{ machine: own }, { range, backend, machines }] = answers;
  if (range === undefined || !machines.some(({ machine }) => machine === own)) return [];
  const deadline = performance.now() + TUNNEL_MS;
  const results = machines.map(async ({ machine, name, subnet, state }): Promise<Problem[]> => {
    if (machine === own || subnet === undefined || state === "down") return [];
    while (performance.now() < deadline) {
      if (await probePeer(subnet, TUNNEL_PROBE_MS)) return [];
      await sleep(100);
    }
    const what = `${name} does not answer through the tunnel on UDP port ${TUNNEL_PORTS[backend]}`;
    return [{ severity: "fatal", what, hint: `allow the traffic ${FIREWALLS}` }];
  });
  return (await Promise.all(results)).flat();
}
