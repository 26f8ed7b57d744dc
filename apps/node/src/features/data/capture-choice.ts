import { parseUnitName } from "@flotilla/units";
import { isUpWith } from "../../state/capabilities/queries.js";
import { modelOf } from "../../state/placement/ties.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { FeatureContext } from "../feature.js";
import { databaseFileWriters } from "./database-files.js";
import type { Entry } from "./entries.js";
import type { RedisFacts } from "./machine/capture/flusher.js";
import { DataMap, type DataRef } from "./map.js";
import type { BeforeCommand } from "./records.js";

/** Tells whether a machine can freeze its containers. A Docker Engine keeps them outside the units' cgroups. */
export function canFreeze(view: ClusterView, machine: string): boolean {
  return isUpWith(view, machine, "freezer") && !isUpWith(view, machine, "docker-engine");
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

/** Data on one machine, with the commands that precede its capture. */
export interface CapturedData extends DataRef {
  readonly machine: string;
  readonly before?: readonly BeforeCommand[] | undefined;
}

/** The facts that decide how the writers of some data pause while its files are copied. */
export interface PauseFacts {
  /** The data's settings and its machine allow a freeze. */
  readonly mayFreeze: boolean;
  /** The writers with a Redis that cannot be asked to save. */
  readonly unsavedKeys: readonly string[];
  /** The writers that mount a database's file without its directory. */
  readonly databaseFiles: readonly string[];
}

/** How writers pause. */
export interface PauseChoice {
  readonly pause: "freeze" | "stop";
  /** Why they stop. With `settings`, a freeze would lose nothing. */
  readonly reason?: "unsaved-keys" | "database-file" | "settings";
  /** The writers whose data reaches the files only if they stop. */
  readonly mustStop: readonly string[];
}

/** Chooses between a freeze and a stop. A plan calls it with reported facts, and the machine again with fresh ones. */
export function choosePause({ mayFreeze, unsavedKeys, databaseFiles }: PauseFacts): PauseChoice {
  const mustStop = [...unsavedKeys, ...databaseFiles];
  if (unsavedKeys.length > 0) return { pause: "stop", reason: "unsaved-keys", mustStop };
  if (databaseFiles.length > 0) return { pause: "stop", reason: "database-file", mustStop };
  return mayFreeze
    ? { pause: "freeze", mustStop }
    : { pause: "stop", reason: "settings", mustStop };
}

/** Calls {@link choosePause} with the facts that the data's machine has reported. */
export function planPause(
  known: Pick<FeatureContext, "view" | "models">,
  data: CapturedData,
  mayFreeze: boolean,
): PauseChoice {
  const { view, models } = known;
  const { redis = [] } = view.records.dataPlaces.get(data.machine)?.value ?? {};
  const unsavedKeys = redis.flatMap(({ unit, mustStop }) => {
    if (!mustStop || data.before?.some((command) => command.unit === unit)) return [];
    const model = modelOf(unit, view, models);
    return model !== undefined && new DataMap(known).writes(model, [data]) ? unit : [];
  });
  return choosePause({ mayFreeze, unsavedKeys, databaseFiles: databaseFileWriters(known, data) });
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
