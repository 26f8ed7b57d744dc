import type { Client, UnitInfo, VolumeInfo } from "@flotilla/client";
import { withComposeNames } from "@flotilla/client/internal/status";
import { BIND_VOLUMES_IN_TEXT, projectOfBindVolume } from "@flotilla/internal/compose";

/** Replaces the names of Compose's units with their containers', and those of bind mounts' volumes with their paths. */
export type Renamer = (text: string) => string;

/** Tells whether a volume only stands for the path of a bind mount. */
export function isPathInPlace({ name, path, state }: VolumeInfo): boolean {
  return path !== undefined && state === "ready" && projectOfBindVolume(name) !== undefined;
}

/** Returns the renamer for these units and volumes. */
export function renamerOf(units: readonly UnitInfo[], volumes: readonly VolumeInfo[]): Renamer {
  const unitsByName = new Map(units.map((unit) => [unit.name, unit]));
  const paths = new Map(volumes.filter(isPathInPlace).map(({ name, path }) => [name, path]));
  return (text) =>
    withComposeNames(text, (name) => unitsByName.get(name)).replaceAll(
      BIND_VOLUMES_IN_TEXT,
      (name) => paths.get(name) ?? name,
    );
}

/** Returns the renamer for the present state. Whatever cannot be read keeps its internal name. */
export async function readRenamer(api: Client): Promise<Renamer> {
  const [units, volumes] = await Promise.all([
    api.units().catch(() => []),
    api.volumes.list().catch(() => []),
  ]);
  return renamerOf(units, volumes);
}

/** Like {@link readRenamer} for these texts, but without a request if they have no internal name. */
export async function renamerFor(api: Client, texts: readonly string[]): Promise<Renamer> {
  const hasName = texts.some((text) => /\.(service|timer|bind)\b/.test(text));
  return hasName ? readRenamer(api) : (text) => text;
}
