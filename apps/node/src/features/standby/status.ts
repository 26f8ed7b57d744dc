import type { Failover, StandbyInfo } from "@flotilla/client";
import { hasCapability } from "@flotilla/internal";
import { nameOfMachine } from "../../state/membership/roster.js";
import type { Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { StandbyContext } from "./context.js";
import { type GroupFacts, nextStep, seconds } from "./controller/next-step.js";
import { observe } from "./controller/observe.js";
import type { StandbyGroup } from "./groups.js";
import { standbyMachine, stateOf } from "./state.js";

type Status = Pick<StandbyInfo, "state" | "problem">;

/** Describes the standby of a volume. Returns undefined if the volume asks for none. */
export function standbyInfo(context: StandbyContext, name: string): StandbyInfo | undefined {
  const { view, groups } = context;
  const { home, progress } = stateOf(view, name) ?? {};
  if (home?.standby === undefined) return undefined;
  const group = groups.of(name);
  const facts = group && observe(context, group, Date.now());
  const { replica } = facts ?? {};
  const machine = (facts?.primary === "down" && replica?.machine) || standbyMachine(view, home);
  const reportedAt = view.records.standbyReport.get(home.machine)?.value.at;
  const hasLag = replica?.at !== undefined && reportedAt !== undefined;
  return {
    ...(group && facts ? statusOf(context, group, facts, progress?.error) : { state: "pending" }),
    ...(machine && { machine, machineName: nameOfMachine(view, machine) }),
    epoch: home.epoch ?? 0,
    maxLossMs: home.standby.maxLossMs,
    ...(replica && { lossMs: replica.lossMs }),
    ...(hasLag && { snapshotAt: replica.at, lagMs: Math.max(0, reportedAt - replica.at) }),
    failovers: failoversOf(view, home),
  };
}

function statusOf(
  context: StandbyContext,
  group: StandbyGroup,
  facts: GroupFacts,
  error: string | undefined,
): Status {
  const { standby, replica, unprotected, maxLossMs } = facts;
  if (facts.primary === "down") {
    const step = nextStep(facts);
    const isStuck = step.type === "wait" && !step.isPassing;
    return isStuck ? { state: "waiting", problem: step.reason } : { state: "promoting" };
  }
  const own = context.view.machines.get(group.primary)?.value;
  if (own !== undefined && !hasCapability(own, "snapshots")) {
    return { state: "unusable", problem: `its machine ${own.name} does not support snapshots` };
  }
  if (unprotected.length > 0) {
    const problem = `its units also use ${unprotected.join(", ")}, without a standby`;
    return { state: "unusable", problem };
  }
  if (standby === undefined) {
    if (facts.candidate() !== undefined) return { state: "pending" };
    const others = [...context.view.machines.keys()].filter((id) => id !== group.primary);
    const reasons = others.slice(0, 3).map((id) => facts.obstacleOn(id));
    return { state: "missing", problem: reasons.join("; ") || "no other machine is up" };
  }
  const obstacle = facts.obstacleOn(standby.machine);
  if (obstacle !== undefined) return { state: "unusable", problem: obstacle };
  if (!facts.isFenced) {
    const problem = "its machine still runs the process helper of an earlier release";
    return { state: "unusable", problem };
  }
  if (replica?.machine !== standby.machine) {
    return { state: "syncing", ...(error && { problem: error }) };
  }
  if (replica.lossMs <= maxLossMs) return { state: "current" };
  const loss = `a failover would lose up to ${seconds(replica.lossMs)} of writes`;
  return { state: "lagging", problem: error ? `${loss}: ${error}` : loss };
}

/** Returns a volume's last failovers, newest first. */
export function failoversOf(view: ClusterView, home: Records["volume"]): Failover[] {
  return (home.failovers ?? []).map(({ at, from, to, lossMs, snapshotAt, manual }) => ({
    at,
    from: nameOfMachine(view, from),
    to: nameOfMachine(view, to),
    lossMs,
    ...(snapshotAt !== undefined && { snapshotAt }),
    manual,
  }));
}
