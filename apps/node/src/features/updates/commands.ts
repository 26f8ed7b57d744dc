// An operator's changes to the latest update. Each returns the next record, or throws.
import { isDeepStrictEqual } from "node:util";
import { isSelected } from "@flotilla/update/internal";
import { NodeError } from "../../errors.js";
import { encodeRecord } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { putOp, unchanged } from "../../state/writes/registry.js";
import type { CapabilityUsers } from "../feature.js";
import {
  conflict,
  LATEST,
  latestUpdate,
  storedFormat,
  type Update,
  type UpdateContext,
} from "./context.js";
import { refuseLostCapabilities } from "./lost-capabilities.js";
import { refuseOutdatedTarget } from "./outdated-target.js";
import {
  isBusy,
  type KnownMachine,
  knownMachines,
  type MachineProgress,
  progressOf,
} from "./progress.js";

const ATTEMPTS_MAX = 10;
const EARLIER_MAX = 8;

/** Applies a command to the newest state of the cluster. */
export async function changeUpdate(
  { store, keys, view }: UpdateContext,
  command: (view: ClusterView) => Update,
): Promise<void> {
  const key = keys.of("update", LATEST);
  await view.refresh();
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const { succeeded, revision } = await store.txn({
      compare: [unchanged(key, view.records.update.get(LATEST)?.modRevision ?? 0)],
      success: [putOp(key, encodeRecord("update", command(view)))],
    });
    await view.reaches(revision);
    if (succeeded) return;
  }
  throw conflict("cannot change the update: too many concurrent changes", "try again");
}

/** Whether an update is running, or still has a machine in progress. */
export function isInProgress(update: Update | undefined): boolean {
  const hasTurn = Object.values(update?.turns ?? {}).some(({ outcome }) => outcome === undefined);
  return hasTurn || update?.phase === "running";
}

export function start(
  view: ClusterView,
  request: Pick<Update, "version" | "policy" | "allowDowngrade">,
  now: number,
): Update {
  const { version, policy } = request;
  const latest = latestUpdate(view);
  if (isInProgress(latest)) {
    const hint = "wait for it, or run flotilla update pause and wait for its current machines";
    throw conflict("another update is in progress", hint);
  }
  if (![...view.records.release.values()].some(({ value }) => value.version === version)) {
    const hint = "flotilla update releases lists the published versions";
    throw new NodeError("not-found", `release ${version} is not published`, { hint });
  }
  const update: Update = { ...request, ...fresh(now), earlier: completed(latest, version) };
  refuseOutdatedTarget(view, update);
  const machines = knownMachines(view).map((machine) => ({
    ...machine,
    ...progressOf(machine, update, view),
  }));
  const failed = machines.find(({ progress }) => progress === "failed");
  if (failed !== undefined) {
    const message = `release ${version} has failed on ${failed.name} (${failed.reason})`;
    throw conflict(message, "publish a fixed release under a new version");
  }
  const selected = machines.filter(({ record }) => record && isSelected(policy, record.metadata));
  const newer = selected.find(({ refusal }) => refusal === "downgrade");
  if (newer !== undefined) {
    throw conflict(`${newer.name}: ${newer.reason}`, "give --allow-downgrade to install it anyway");
  }
  if (selected.some(({ progress }) => progress !== "excluded")) {
    return { ...update, turns: keptTurns(latest, update, machines) };
  }
  const [first] = selected;
  if (first === undefined) {
    const message = `no machine of channel ${policy.channel} is selected`;
    throw conflict(message, "check --channel and --selector against flotilla machine ls");
  }
  const hint = first.report
    ? "publish a release that fits the machines"
    : "repeat flotillad init or join with an installed Flotilla; see docs/clusters/update-flotilla.md";
  throw conflict(`no machine can be updated: ${first.name}: ${first.reason}`, hint);
}

/** Returns the updates that apply again if the one to `version` is rolled back. */
function completed(latest: Update | undefined, version: string): NonNullable<Update["earlier"]> {
  const { earlier = [], phase, restore } = latest ?? {};
  if (latest === undefined || phase !== "done" || restore || latest.version === version) {
    return earlier;
  }
  const { channel, selector } = latest.policy;
  const others = earlier.filter(
    (each) => each.channel !== channel || !isDeepStrictEqual(each.selector, selector),
  );
  return [{ version: latest.version, channel, selector }, ...others].slice(0, EARLIER_MAX);
}

/**
 * Returns a turn for each machine that an earlier update to the same version has changed. A rollback
 * restores only the machines that have a turn, so repeating `start` must not forget them. The earlier
 * outcome does not matter, because a machine may finish after its time limit.
 */
function keptTurns(
  earlier: Update | undefined,
  { version, policy }: Update,
  machines: readonly (KnownMachine & MachineProgress)[],
): Update["turns"] {
  if (earlier?.version !== version || earlier.policy.channel !== policy.channel) return {};
  const kept = machines.flatMap((machine): [string, Update["turns"][string]][] => {
    const { id, record, progress, target } = machine;
    const turn = earlier.turns[id];
    // The turns of a rollback lead away from this version.
    const from = earlier.restore ? earlier.restore[id] : turn?.from;
    const takesPart = record === undefined || isSelected(policy, record.metadata);
    const mayHaveRelease = progress === "done" || isBusy(machine);
    if (from === undefined || target === undefined || !takesPart || !mayHaveRelease) return [];
    const outcome = progress === "done" ? "done" : "lost";
    return [[id, { at: turn?.at ?? earlier.startedAt, outcome, release: target.id, from }]];
  });
  return Object.fromEntries(kept);
}

export function pause(view: ClusterView): Update {
  const update = required(view);
  return update.phase === "failed" ? update : { ...update, phase: "paused", reason: "" };
}

/** Returns an update that installs nothing until it is resumed. Unlike {@link pause}, it ends the open turns. */
export function halted(update: Update, reason: string): Update {
  const turns: Update["turns"] = {};
  for (const [id, turn] of Object.entries(update.turns)) {
    turns[id] = { ...turn, outcome: turn.outcome ?? "lost" };
  }
  return { ...update, turns, ...(update.phase !== "failed" && { phase: "paused", reason }) };
}

export function resume(view: ClusterView, skipFailed: boolean): Update {
  const update = required(view);
  if (update.phase === "running" || update.phase === "done") return update;
  const resumed: Update = { ...update, phase: "running", reason: "" };
  const failed = knownMachines(view).filter(
    (machine) => progressOf(machine, resumed, view).progress === "failed",
  );
  if (failed.length > 0 && !skipFailed) {
    throw conflict(
      `the release has failed on ${failed.map(({ name }) => name).join(", ")}`,
      "run flotilla update rollback, or give --skip-failed to try it on the other machines",
    );
  }
  return { ...resumed, skipped: [...update.skipped, ...failed.map(({ id }) => id)] };
}

export function rollback(
  view: ClusterView,
  now: number,
  others: CapabilityUsers,
  force = false,
): Update {
  const update = required(view);
  if (update.restore !== undefined) {
    const hint =
      "flotilla update resume continues it, and flotilla update start installs any version";
    throw conflict("the latest update is a rollback", hint);
  }
  const restore = Object.entries(update.turns).map(([id, { from }]) => [id, from] as const);
  const tooOld = restore.find(([, { format }]) => format < storedFormat(view));
  if (tooOld !== undefined) {
    const message = `release ${tooOld[1].version} cannot read stored format ${storedFormat(view)}, which is in use`;
    throw conflict(message, "update to a fixed release, or restore a backup");
  }
  const policy = { ...update.policy, windows: [] };
  const next = {
    ...update,
    ...fresh(now),
    restore: Object.fromEntries(restore),
    allowDowngrade: true,
    policy,
  };
  refuseOutdatedTarget(view, next);
  refuseLostCapabilities(view, next, others, force);
  return next;
}

function fresh(now: number): Pick<Update, "phase" | "reason" | "startedAt" | "skipped" | "turns"> {
  return { phase: "running", reason: "", startedAt: now, skipped: [], turns: {} };
}

function required(view: ClusterView): Update {
  const update = latestUpdate(view);
  if (update !== undefined) return update;
  throw conflict("no update was started", "flotilla update start VERSION starts one");
}
