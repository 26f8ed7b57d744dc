import { parseUnitName } from "@flotilla/units";
import type { ClusterView } from "../../state/cluster-view.js";
import { DOCKER_ENGINE } from "../../state/docker-engine.js";
import { modelOf } from "../../state/ties.js";
import type { FeatureContext } from "../feature.js";
import type { Entry } from "./entries.js";
import type { RedisFacts } from "./machine/capture/flusher.js";
import { DataMap, type DataRef } from "./map.js";
import { type BeforeCommand, FREEZER_CAPABILITY } from "./records.js";

/** Tells whether a machine can freeze its containers. A Docker Engine keeps them outside the units' cgroups. */
export function canFreeze(view: ClusterView, machine: string): boolean {
  const { capabilities = [] } = view.machines.get(machine)?.value ?? {};
  return capabilities.includes(FREEZER_CAPABILITY) && !capabilities.includes(DOCKER_ENGINE);
}

/** Tells whether the writers of an entry, and of those that have merged into it, are frozen for a copy of its files. */
export function isFrozenForCopy(
  view: ClusterView,
  entry: Entry,
  merged: readonly Entry[] = [],
): boolean {
  const all = [entry, ...merged.filter(({ isWritten, isRetired }) => isWritten && !isRetired)];
  const mayFreeze = ({ backup: { method }, pause }: Entry): boolean =>
    method !== "stop" && [entry.backup.method, method, pause].includes("freeze");
  return all.every(mayFreeze) && canFreeze(view, entry.machine);
}

/** Returns the facts that a machine has reported about a unit's Redis, if that runs one. */
export function redisOf(view: ClusterView, machine: string, unit: string): RedisFacts | undefined {
  return view.records.dataPlaces.get(machine)?.value.redis?.find((redis) => redis.unit === unit);
}

/**
 * Tells whether a writer of this data would lose keys in a freeze, so that a copy must stop it. The machine
 * checks again when it captures.
 */
export function stopsToSave(
  known: Pick<FeatureContext, "view" | "models">,
  data: DataRef & {
    readonly machine: string;
    readonly before?: readonly BeforeCommand[] | undefined;
  },
): boolean {
  const { view, models } = known;
  const { redis = [] } = view.records.dataPlaces.get(data.machine)?.value ?? {};
  return redis.some(({ unit, mustStop }) => {
    if (!mustStop || data.before?.some((command) => command.unit === unit)) return false;
    const model = modelOf(unit, view, models);
    return model !== undefined && new DataMap(known).writes(model, [data]);
  });
}

/** Lists the `before` commands of entries, each with the containers of the service that has set it. */
export function beforeCommands(entries: readonly Entry[]): { before?: BeforeCommand[] } {
  const before = entries.flatMap(({ backup, users }) =>
    (backup.before ?? []).flatMap(({ unit: file, command }) =>
      users
        .filter((unit) => unit === file || parseUnitName(unit).template === file)
        .map((unit) => ({ unit, command })),
    ),
  );
  return before.length > 0 ? { before } : {};
}
