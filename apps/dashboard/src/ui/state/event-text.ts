import type { ClusterEvent, Failover, RolloutInfo, UnitStateEvent } from "@flotilla/client";
import { timeOfDay } from "../format.js";
import { isTemplate } from "./model.js";

/** An event with the words that follow its subject, such as "became healthy on n2". */
export type Described<E extends ClusterEvent> = E & { readonly phrase: string };

const REQUESTS = { launched: "start", loaded: "stop", inactive: "unload" };
const AVAILABILITIES = {
  active: "accepts new containers again",
  cordoned: "was cordoned",
  draining: "is being drained",
};
const ROLLOUTS: Readonly<Record<RolloutInfo["phase"], string>> = {
  running: "is being updated",
  paused: "waits for its update to be promoted",
  done: "was updated",
  failed: "could not be updated",
  reverting: "is being rolled back",
  reverted: "was rolled back",
};
const HEALTH = {
  starting: "started",
  healthy: "became healthy",
  unready: "is not ready for traffic",
  unhealthy: "became unhealthy",
};
const PLACEMENTS = new Set<ClusterEvent["type"]>([
  "unit-scheduled",
  "unit-unscheduled",
  "unit-gone",
]);
const CLUSTER_EVENTS = new Set<ClusterEvent["type"]>(["engine", "machine-changed"]);
const STOPPED = "stopped";
const STARTING = "is starting";
const RESTARTING = "exited and will restart";

/**
 * Puts events into words. Both lists are newest first. Events that tell a user nothing, such as the loading
 * of a unit before its start, are left out. On a single server, so are placements, elections and the machine's name.
 */
export function describeEvents<E extends ClusterEvent>(
  events: readonly E[],
  machineName: (id: string) => string,
  { isSingleServer = false }: { readonly isSingleServer?: boolean } = {},
): Described<E>[] {
  /** The latest verb of each unit on each machine, and the latest phrase of each rollout. */
  const last = new Map<string, string>();
  const stopping = new Set<string>();
  const created = new Set<string>();
  const describe = (event: ClusterEvent): string | undefined => {
    if (event.type === "unit-created") created.add(event.unit);
    if (event.type === "unit-wanted") {
      if (event.desired === "launched") stopping.delete(event.unit);
      else stopping.add(event.unit);
      // A new unit's first desired state stops nothing.
      if (created.delete(event.unit) && event.desired !== "launched") return undefined;
    }
    if (event.type === "rollout") {
      const phrase = phraseOf(event, machineName)!;
      const isNew = last.get(event.unit) !== phrase;
      last.set(event.unit, phrase);
      return isNew ? phrase : undefined;
    }
    if (isSingleServer && CLUSTER_EVENTS.has(event.type)) return undefined;
    if (!("unit" in event && "machine" in event)) return phraseOf(event, machineName);
    const place = `${event.unit} ${event.machine}`;
    const before = last.get(place) ?? STOPPED;
    if (event.type === "unit-scheduled" || event.type === "unit-gone") last.set(place, STOPPED);
    if (event.type === "unit-gone" && before === STOPPED) return undefined;
    if (isSingleServer && PLACEMENTS.has(event.type)) return undefined;
    if (event.type !== "unit-state") return phraseOf(event, machineName);
    // A container that ignores SIGTERM is killed, which leaves its unit failed.
    const verb = event.active === "failed" && stopping.has(event.unit) ? STOPPED : verbOf(event);
    // A crash is one event, although the unit passes through two more states before it runs again.
    if (before === RESTARTING && (verb === STOPPED || verb === STARTING)) return undefined;
    last.set(place, verb);
    if (verb === before) return undefined;
    return isSingleServer ? verb : `${verb} on ${machineName(event.machine)}`;
  };
  return events
    .toReversed()
    .flatMap((event) => {
      const phrase = describe(event);
      return phrase === undefined ? [] : { ...event, phrase };
    })
    .reverse();
}

/** Describes a failover and the writes that it lost. */
export function failoverText({ from, to, snapshotAt, lossMs }: Failover): string {
  const lost =
    snapshotAt === undefined
      ? "no writes"
      : `the writes after ${timeOfDay(snapshotAt)} (at most ${Math.ceil(lossMs / 1_000)} s)`;
  return `failed over from ${from} to ${to}, and lost ${lost}`;
}

function verbOf({ active, sub, health }: UnitStateEvent): string {
  if (active === "failed") return "failed";
  if (sub.startsWith("auto-restart")) return RESTARTING;
  if (active === "activating") return STARTING;
  if (active === "deactivating") return "is stopping";
  if (active === "inactive") return STOPPED;
  return sub === "exited" ? "completed" : HEALTH[health ?? "starting"];
}

function phraseOf(event: ClusterEvent, nameOf: (id: string) => string): string | undefined {
  switch (event.type) {
    case "unit-created":
      return "was created";
    case "unit-changed":
      return "has a new configuration";
    case "unit-removed":
      return "was removed";
    case "unit-wanted":
      return isTemplate(event.unit) ? undefined : `was asked to ${REQUESTS[event.desired]}`;
    case "unit-scheduled":
      return `was placed on ${nameOf(event.machine)}`;
    case "unit-unscheduled":
      return `was taken off ${nameOf(event.machine)}`;
    case "unit-gone":
      return `is no longer on ${nameOf(event.machine)}`;
    case "machine-joined":
      return "came up";
    case "machine-changed":
      return "updated its record";
    case "machine-left":
      return "went down";
    case "machine-availability":
      return AVAILABILITIES[event.availability];
    case "rollout":
      return `${ROLLOUTS[event.phase]}${event.reason ? `: ${event.reason}` : ""}`;
    case "ingress-address":
      return `${event.held ? "holds" : "no longer holds"} the floating address ${event.address}`;
    case "autoscale": {
      const change = event.from === event.to ? "stays at" : `was scaled from ${event.from} to`;
      return `${change} ${event.to}: ${event.reason}`;
    }
    case "pool": {
      const machine = event.machineName && `${event.machineName} is ${event.state}: `;
      return `reports: ${machine ?? ""}${event.reason}`;
    }
    case "volume":
      if (event.failover) return failoverText(event.failover);
      if (event.change === "move") return `moved to ${event.machineName}`;
      return event.standbyName ? `has its standby on ${event.standbyName}` : "has no standby";
    case "engine":
      return event.machine ? "became the scheduler's leader" : "has no leader";
    default:
      return undefined;
  }
}
