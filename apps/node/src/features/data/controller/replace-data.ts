import { sleep } from "@flotilla/internal";
import type { Compare, RequestOp } from "@flotilla/kv";
import { NodeError } from "../../../errors.js";
import { toJobError } from "../../../job-error.js";
import { operationsOf } from "../../../state/data/claims.js";
import { nameOfMachine } from "../../../state/membership/roster.js";
import { encodeRecord } from "../../../state/records.js";
import { holdsNothing, runOf } from "../../../state/runs/run.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { nested, transactions } from "../../../state/writes/guarded-writes.js";
import { putOp, unchanged } from "../../../state/writes/registry.js";
import { REQUEST_BYTES } from "../../../store/node-store.js";
import { txnOpsMax } from "../../../store/txn-limit.js";
import type { FeatureContext } from "../../feature.js";
import {
  allModels,
  clearMoves,
  unchangedVolumes,
  usersByVolume,
  waitUntil,
} from "../../volumes/index.js";
import { type CheckpointRecord, machinesOf, type Target } from "../records.js";
import { commitWrites } from "./commit-writes.js";
import { askMachine, Lockstep, type LockstepOptions } from "./lockstep.js";

/** The parts of the daemon that {@link replaceData} uses. */
export interface ReplaceOptions
  extends LockstepOptions,
    Pick<FeatureContext, "store" | "keys" | "models" | "machineId"> {}

/** Data to replace from a source outside the cluster. */
export interface Replacement {
  /** The ID of the record and of every new volume copy. */
  readonly id: string;
  /** The project that owns the data, or an empty string. */
  readonly project: string;
  /** The holder of a `restore` claim on the data, which must last until the result is known. */
  readonly holder: string;
  /** Holds while that claim does. */
  readonly fence: readonly Compare[];
  readonly targets: readonly Target[];
  /** By machine, the units that stop and then follow the data there, besides the volumes' users. */
  readonly followers: ReadonlyMap<string, readonly string[]>;
  /** Paths that stay as they are, even inside a target. */
  readonly spared: readonly string[];
  /** Returns the writes to commit together with the data. */
  writes(): readonly RequestOp[];
  /** Has the target's machine call `Data.stage` for it. It is not called for a `link`. */
  stage(target: Target, record: CheckpointRecord): Promise<void>;
  report(text: string): void;
  readonly signal: AbortSignal;
}

/** How long units may take to stop. */
const STOP_MS = 10 * 60_000;
/** How long the store may be unavailable. This outlasts an election. */
const STORE_MS = 60_000;
const RETRY_MS = 500;

/**
 * Replaces volumes and paths on any number of machines, all of them or none. It runs on any manager.
 * No unit stops before all data has arrived. A volume's previous copy stays as an orphan.
 *
 * Returns the paths that keep the files which were replaced in place, by `MACHINE/NAME`. If it rejects,
 * the error says whether the data was replaced. If this manager dies, the leader drops the staged data, or
 * installs it if it was committed.
 */
export async function replaceData(
  options: ReplaceOptions,
  replacement: Replacement,
): Promise<Map<string, readonly string[]>> {
  const { view } = options;
  const { id, project, holder, targets, spared } = replacement;
  const record: CheckpointRecord = {
    project,
    projectCreatedAt: 0,
    deployment: "",
    // It tells a later leader whether the store was restored since.
    term: view.engine?.createRevision ?? view.revision,
    state: "taking",
    at: Date.now(),
    pausedMs: 0,
    parts: [],
    staged: { from: id, targets: [...targets] },
    restore: { holder, spared: [...spared] },
  };
  await settleEarlier(options, machinesOf(record), replacement.signal);
  const progress = { isCommitSent: false };
  try {
    await prepareAndCommit(options, replacement, record, progress);
  } catch (error) {
    const outcome = await discard(options, replacement, record).catch(() => "unknown");
    if (!progress.isCommitSent || outcome === "discarded") {
      const { message, hint } = toJobError(error);
      throw new NodeError("failed", `${message}; nothing was changed`, { ...(hint && { hint }) });
    }
    if (outcome === "unknown") {
      throw new NodeError("store-unavailable", "the restore has lost contact with the store", {
        hint: "either all of the data was replaced or none; run the command again",
      });
    }
  }
  return install(options, replacement, record);
}

/** Has the machines finish earlier restores, which would otherwise undo this one. */
async function settleEarlier(
  options: ReplaceOptions,
  machines: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  for (const [id, { value }] of [...options.view.records.checkpoint]) {
    if (!value.staged?.committed) continue;
    for (const machine of machinesOf({ parts: [], staged: value.staged })) {
      if (machines.includes(machine))
        await askMachine(options, machine, "settle", id, value, signal);
    }
  }
}

/** Stages the targets, stops their users, and commits. `progress` tells the caller how far a failure came. */
async function prepareAndCommit(
  options: ReplaceOptions,
  replacement: Replacement,
  record: CheckpointRecord,
  progress: { isCommitSent: boolean },
): Promise<void> {
  const { view, keys } = options;
  const { id, targets, followers, signal } = replacement;
  const put = (value: CheckpointRecord): RequestOp[] => [
    putOp(keys.of("checkpoint", id), encodeRecord("checkpoint", value)),
  ];
  await write(options, replacement, () => put(record), { isNew: true });
  for (const target of targets) {
    if (target.link === undefined) await replacement.stage(target, record);
  }

  using machines = new Lockstep(options, id, record, signal);
  await machines.open();
  await stageLinks(options, id, record, machines.signal);
  await machines.awaitJobs(async (jobs) => {
    if (jobs.length > 0) replacement.report(`waiting for ${jobs.join(", ")} to finish`);
  });

  // The engine stops the users of new volume copies. Each machine stops those of files in place.
  const volumes = targets.flatMap(({ name, inPlace }) => (inPlace ? [] : name));
  const usersNow = (): string[] => {
    const users = usersByVolume(allModels(options));
    const names = volumes.flatMap((name) => users.get(name) ?? []).map(({ name }) => name.name);
    return [...new Set([...names, ...[...followers.values()].flat()])];
  };
  const stops = usersNow();
  const stopping = { ...record, restore: { ...record.restore!, stops } };
  await write(options, replacement, () => put(stopping));
  await untilStopped(options, stops, machines.signal);
  await machines.all("stop");

  await write(options, replacement, () => {
    machines.signal.throwIfAborted();
    const started = usersNow().find((unit) => isPlaced(view, unit));
    if (started !== undefined) throw new NodeError("failed", `${started} was started meanwhile`);
    const writes = [
      ...clearMoves(options, { units: stops, volumes }),
      ...commitWrites(options, id, stopping, followers).flat(),
      ...replacement.writes(),
    ];
    const guarded = writes.map((operation) => ({ compare: [], success: [operation] }));
    const [all = [], ...rest] = transactions(guarded, REQUEST_BYTES / 4, txnOpsMax(options.store));
    if (rest.length > 0) {
      throw new NodeError("failed", "the data is too much for one transaction of the store", {
        hint: "restore the volumes one by one",
      });
    }
    progress.isCommitSent = true;
    return nested(all);
  });
}

/** Has the machines create the volume copies that only stand for a path. */
async function stageLinks(
  options: ReplaceOptions,
  id: string,
  record: CheckpointRecord,
  signal: AbortSignal,
): Promise<void> {
  const links = record.staged?.targets.filter((target) => target.link !== undefined) ?? [];
  const onlyLinks = { ...record, staged: { from: id, targets: links } };
  for (const machine of machinesOf(onlyLinks)) {
    await askMachine(options, machine, "stage", id, onlyLinks, signal);
  }
}

function isPlaced(view: ClusterView, unit: string): boolean {
  return (view.schedule.has(unit) || view.states.has(unit)) && !holdsNothing(runOf(view, unit));
}

async function untilStopped(
  { view, now }: ReplaceOptions,
  units: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const deadline = now() + STOP_MS;
  await waitUntil(view, signal, () => {
    const running = units.find((unit) => isPlaced(view, unit));
    if (running === undefined || now() < deadline) return running === undefined;
    throw new NodeError("failed", `${running} does not stop`, { hint: "kill it, and try again" });
  });
}

/** Writes while the attempt is `taking` and has its claim. `decide` is called again after a conflict. */
async function write(
  options: ReplaceOptions,
  { id, fence, holder, signal }: Replacement,
  decide: () => RequestOp[],
  { isNew = false } = {},
): Promise<void> {
  const { view, store, keys, now } = options;
  for (const deadline = now() + STORE_MS; now() < deadline;) {
    signal.throwIfAborted();
    const known = view.records.checkpoint.get(id);
    const isOpen = known === undefined ? isNew : known.value.state === "taking";
    if (!isOpen || !hasClaim(view, holder))
      throw new NodeError("failed", "the restore was interrupted");
    const compare = [
      unchanged(keys.of("checkpoint", id), known?.modRevision ?? 0),
      ...unchangedVolumes(options),
      ...fence,
    ];
    const result = await store.txn({ compare, success: decide() }).catch(() => undefined);
    if (result === undefined) await sleep(RETRY_MS, signal);
    else await view.reaches(result.revision);
    if (result?.succeeded) return;
  }
  throw new NodeError("store-unavailable", "the store does not accept the restore");
}

function hasClaim(view: ClusterView, holder: string): boolean {
  return operationsOf(view).some((claim) => claim.holder === holder);
}

/** Ends a failed attempt, which lets the units start again. A commit whose answer was lost wins. */
async function discard(
  options: ReplaceOptions,
  { id, holder }: Replacement,
  record: CheckpointRecord,
): Promise<"discarded" | "committed" | "unknown"> {
  const { view, store, keys } = options;
  const key = keys.of("checkpoint", id);
  await view.refresh();
  const before = view.records.checkpoint.get(id);
  if (before?.value.state === "taking") {
    const discarded: CheckpointRecord = { ...record, state: "discarded" };
    const { succeeded, revision } = await store.txn({
      compare: [unchanged(key, before.modRevision)],
      success: [putOp(key, encodeRecord("checkpoint", discarded))],
    });
    await view.reaches(revision);
    if (succeeded) return drop(options, id, discarded).then(() => "discarded");
  }
  const known = view.records.checkpoint.get(id)?.value;
  // The leader discards no attempt that has its claim, so a record that is gone was installed.
  if (known === undefined) return hasClaim(view, holder) ? "committed" : "unknown";
  if (known.state === "taking") return "unknown";
  return known.staged?.committed ? "committed" : "discarded";
}

/** Deletes the staged data. The leader would too, but the space should be free when the command ends. */
async function drop(options: ReplaceOptions, id: string, record: CheckpointRecord): Promise<void> {
  const signal = AbortSignal.timeout(STORE_MS);
  const machines = machinesOf(record).filter((machine) => options.view.machines.has(machine));
  await Promise.allSettled(
    machines.map((machine) => askMachine(options, machine, "settle", id, record, signal)),
  );
}

/** Has the machines install the committed targets. Returns the paths that keep replaced files. */
async function install(
  options: ReplaceOptions,
  { id, targets, signal, report }: Replacement,
  record: CheckpointRecord,
): Promise<Map<string, readonly string[]>> {
  const staged = { from: id, targets: [...targets], committed: true };
  const committed: CheckpointRecord = { ...record, state: "discarded", staged };
  const earlier = new Map<string, readonly string[]>();
  const installs = machinesOf(committed).map(async (machine) => {
    const settled = await askMachine(options, machine, "settle", id, committed, signal);
    for (const [name, paths] of Object.entries(settled.earlier ?? {})) {
      earlier.set(`${machine}/${name}`, paths);
    }
    for (const [name, path] of Object.entries(settled.journals ?? {})) {
      const place = `${path} on ${nameOfMachine(options.view, machine)}`;
      report(`moved the earlier SQLite journals of ${name} to ${place}`);
    }
  });
  await Promise.all(installs).catch((error: unknown) => {
    const message = `the restore is committed, but not all files are in place: ${toJobError(error).message}`;
    throw new NodeError("failed", message, {
      hint: "Flotilla keeps trying, and starts the containers of that machine afterwards",
    });
  });
  return earlier;
}
