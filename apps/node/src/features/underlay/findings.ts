import type { KnownFinding, UnderlayPath } from "@flotilla/client";
import { UNDERLAY_PORT, type UnderlayState } from "@flotilla/network/internal";
import type { MachineUnderlay } from "../../agent/underlay/machine-underlay.js";

/** Reports a machine's failure to set up its underlay, or else its paths that are down. */
export function underlayFindings(
  { failure, files }: Pick<MachineUnderlay, "failure" | "files">,
  paths: readonly UnderlayPath[],
  where: string,
): KnownFinding[] {
  if (failure !== undefined) {
    const { message: what, hint = "see the daemon's log" } = failure;
    return [{ severity: "error", code: "underlay-failed", where, what, hint }];
  }
  const down = paths.filter(({ state }) => state === "down");
  const state = down.length > 0 ? files.readState() : undefined;
  if (state === undefined) return [];
  return down.map(({ id, name }) => ({
    severity: "error",
    code: "underlay-down",
    where,
    key: name,
    what: `no packet from ${name} arrives through the tunnel`,
    hint: `check that ${name} is on and connected, and that ${closedPort(state, id, where)}`,
  }));
}

/** Names the firewalls that must admit the tunnel to a peer: those of the machines that are called. */
export function closedPort({ peers }: UnderlayState, id: string, own: string): string {
  const peer = peers.find((each) => each.id === id);
  const relay = peers.find((each) => each.id === peer?.relays[0]);
  // No machine need reach one behind NAT, so a call to it has no port to open.
  const direct = peer?.role === "behind-nat" ? undefined : peer;
  const called = [relay, direct].flatMap((each) =>
    each?.endpoint === undefined ? [] : `${each.name} (${each.endpoint})`,
  );
  const place = called.join(" or ") || own;
  return `UDP port ${UNDERLAY_PORT} is open on ${place}, also in its provider's firewall`;
}
