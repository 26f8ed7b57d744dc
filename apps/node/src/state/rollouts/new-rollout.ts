import { splitPins } from "@flotilla/client/internal";
import type { UnitName } from "@flotilla/units";
import { NodeError } from "../../errors.js";
import type { RolloutRecord } from "../records.js";
import { parseUnit } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import { unitHash, unknownUnit } from "../writes/registry.js";
import { givenIn } from "./file-on.js";
import { baseOf, commonest, isDone, nextHistory, revisionsOf } from "./rollout-history.js";
import { replicasOf, surgeObstacle, wouldLackWrites } from "./surge.js";

/**
 * The record that starts a rollout of a template or unit. Throws NodeError if one is in progress or
 * the unit is unknown.
 */
export function newRollout(
  name: UnitName,
  content: string,
  strategy: RolloutRecord["strategy"],
  view: ClusterView,
): RolloutRecord {
  const last = view.rollouts.get(name.name)?.value;
  const phase = last?.phase;
  if (phase === "running" || phase === "reverting" || phase === "paused") {
    throw new NodeError("unit-differs", `a rollout of ${name.name} is ${phase}`, {
      hint: "wait for it to finish, or undo it with flotilla rollback",
    });
  }
  if (strategy.surge && !name.isTemplate) {
    throw new NodeError(
      "bad-request",
      `cannot start an extra instance of ${name.name}: it is not a template`,
      {
        hint: "deploy it without --start-first, or run it as an instance of a template",
      },
    );
  }
  const own = view.units.get(name.name);
  const units = name.isTemplate ? replicasOf(name.name, view) : [name.name];
  // Instances may have been started from a file that the cluster was never given.
  if (own === undefined && (!name.isTemplate || units.length === 0)) throw unknownUnit(name.name);
  const before: Record<string, string> = {};
  const contents: Record<string, string> = { [unitHash(content)]: content };
  for (const unit of new Set([...units, name.name])) {
    const known = view.units.get(unit)?.value;
    if (known === undefined) continue;
    before[unit] = known.hash;
    contents[known.hash] = known.content;
  }
  // Roll out machine by machine only if both the old and the new file are global.
  const byMachine =
    own !== undefined &&
    !name.isTemplate &&
    [own.value.content, content].every((text) => parseUnit(name.name, text).model?.fleet.global);
  // Machines keep the file from a failed rollout until their turn.
  const files = byMachine && last !== undefined ? givenIn(last, name.name, view) : {};
  for (const hash of Object.values(files)) {
    const kept = last?.contents[hash];
    if (kept !== undefined) contents[hash] = kept;
  }
  const record: RolloutRecord = {
    hash: unitHash(content),
    units,
    before,
    contents,
    strategy,
    ...(byMachine ? { given: { over: own.modRevision, files } } : {}),
    phase: "running",
    reason: strategy.surge ? surgeNote(name, content, view) : "",
  };
  return withPast(name.name, record, last);
}

/** Explains why a rollout that asks for an extra instance gets none. Empty if it gets one. */
function surgeNote({ name }: UnitName, content: string, view: ClusterView): string {
  const obstacle = wouldLackWrites(name, content, view)
    ? "would lack the writes to an upload"
    : surgeObstacle(parseUnit(name.replace("@.", "@1."), content));
  return obstacle === undefined ? "" : `instances stop first, because an extra one ${obstacle}`;
}

/** Adds what a rollout inherits from the last one: the history and the target of a rollback. */
function withPast(name: string, fresh: RolloutRecord, last?: RolloutRecord): RolloutRecord {
  const { hash, before, units } = fresh;
  const had = Object.values(before);
  const abandoned = leftBehind(last, before[name]).filter((one) => had.includes(one));
  const base = baseOf(name, { ...fresh, abandoned });
  const current =
    base === undefined ? undefined : { hash: base, content: fresh.contents[base] ?? "" };
  const { revision, history } = nextHistory(last ? revisionsOf(name, last) : [], current, hash);
  const inherited = last?.hash === hash ? last.previous : undefined;
  // A template that was submitted before its deployment has the new file; its instances do not.
  const others = had.filter((one) => one !== hash);
  const newest = history.findLast(isDone);
  // The image or secrets of a version that only the history holds may have been deleted.
  const earlier =
    newest && splitPins(newest.content).source === newest.content ? newest : undefined;
  const previous =
    base !== undefined && base !== hash
      ? base
      : (commonest(others.filter((one) => !abandoned.includes(one))) ??
        inherited ??
        earlier?.hash ??
        commonest(others));
  const kept =
    previous && (fresh.contents[previous] ?? last?.contents[previous] ?? earlier?.content);
  // Repeating a failed rollout must not excuse the units that made it fail.
  const isRetry = abandoned.includes(hash) || (last?.phase === "failed" && last.hash === hash);
  const unchanged = units.filter((unit) => before[unit] === hash);
  const excused = unchanged.filter((unit) => !isRetry || last?.excused?.includes(unit));
  const target =
    previous && kept ? { previous, contents: { ...fresh.contents, [previous]: kept } } : {};
  return { ...fresh, ...target, abandoned, excused, revision, history };
}

/** The versions that failed rollouts and rollbacks gave to some units. `own` is the template's. */
function leftBehind(last: RolloutRecord | undefined, own: string | undefined): string[] {
  if (last === undefined) return [];
  const { phase, hash, previous, restored = [] } = last;
  const hashes = new Set(last.abandoned);
  if (phase === "done") hashes.delete(hash);
  if (phase === "failed") hashes.add(hash);
  const isFailedRollback = phase === "failed" && own === hash && restored.length > 0;
  if (isFailedRollback && previous !== undefined) hashes.add(previous);
  return [...hashes].filter((one) => one !== own);
}
