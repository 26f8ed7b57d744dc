/** Transforms an earlier definition, so that it brings back no upload of a path that is in place now. */
import { posix } from "node:path";
import { containersIn, repin, settingsIn, type UnitDefinition } from "@flotilla/units/internal";
import { factsOf } from "../../../state/units/definitions.js";
import { withoutOrigin } from "../../../state/units/unit-hash.js";
import type { Declaration } from "../../projects/index.js";
import { type Replacement, replaceUploads, type Upload, uploadsIn } from "./uploads.js";

/** A service's mount of a path in place. */
export interface PathInPlace {
  readonly service: string;
  readonly target: string;
  readonly writable: boolean;
  readonly volume: string;
  readonly subpath: string | undefined;
  /** The path as the Compose file has it. Releases up to 0.5.0 did not store it. */
  readonly shown: string | undefined;
}

/** The result of {@link keepInPlace}. */
export interface KeptPaths {
  readonly definition: UnitDefinition;
  /** The paths that it now mounts in place of their uploads. */
  readonly kept: readonly string[];
  /** The paths of which it still has an upload, because no mount can replace that. */
  readonly outdated: readonly string[];
}

/** Lists the mounts of a declaration's local paths whose volumes `isLinked` accepts. */
export function pathsInPlace(
  { applied, data }: Declaration,
  isLinked: (volume: string, entry: Declaration["data"][number]) => boolean,
): PathInPlace[] {
  const entries = new Map(data.map((entry) => [entry.id, entry]));
  return applied.services.flatMap(({ service, mounts }) =>
    mounts.flatMap(({ data: id, target, writable }) => {
      const entry = entries.get(id);
      if (entry?.source.type !== "local" || !isLinked(entry.source.name, entry)) return [];

      const { source, subpath, local } = entry;
      return { service, target, writable, volume: source.name, subpath, shown: local?.shown };
    }),
  );
}

/** Mounts `paths` wherever a pinned container or pod has an upload of them. It is a pure function. */
export function keepInPlace(
  project: string,
  earlier: UnitDefinition,
  paths: readonly PathInPlace[],
): KeptPaths {
  const kept: string[] = [];
  const outdated: string[] = [];
  if (paths.length === 0) return { definition: earlier, kept, outdated };

  // A unit that runs on every machine cannot have a volume.
  const isGlobal = factsOf(earlier).model?.fleet.global === true;
  const members = containersIn(earlier);
  const containers = members.size > 0 ? members : new Map([[undefined, earlier]]);

  let definition = earlier;
  for (const [file, container] of containers) {
    const { compose, model } = factsOf(container);
    const uploads = uploadsIn(project, container);
    const { volumes = [], binds = [] } = model?.container ?? {};
    const mounted = [...volumes, ...binds].map(({ destination }) => destination);
    mounted.push(...uploads.map(({ target }) => target));
    const ownPaths = paths.filter(({ service }) => service === compose?.service);

    const replacements: Replacement[] = [];
    for (const upload of uploads) {
      const path = pathOf(upload, compose?.service, paths);
      if (path === undefined) {
        outdated.push(...pathsInside(upload, ownPaths, mounted));
      } else if (isGlobal) {
        outdated.push(path.shown ?? path.target);
      } else {
        // The earlier version gets no more access to the user's files than the present one has.
        const { volume, subpath, writable } = path;
        replacements.push({ upload, volume, subpath, readOnly: upload.readOnly || !writable });
        kept.push(path.shown ?? path.target);
      }
    }
    definition = replaceUploads(definition, file, replacements);
  }
  if (kept.length > 0) definition = withPinsOfVolumes(definition, earlier);
  return { definition, kept, outdated };
}

/** Adds the pin that volumes need, and removes those of the config files that only `earlier` has. */
function withPinsOfVolumes(definition: UnitDefinition, earlier: UnitDefinition): UnitDefinition {
  const pins: Record<string, string> = {
    ...withoutOrigin(earlier.pins),
    "volumes:local": "required",
  };
  const remaining = new Set(settingsIn(definition, "config").map(({ name }) => name));
  for (const { name } of settingsIn(earlier, "config")) {
    if (!remaining.has(name)) delete pins[`config:${name}`];
  }
  return repin(definition, pins);
}

/** Returns the path in place that an upload is a copy of. It may lie inside a mounted directory. */
function pathOf(
  upload: Upload,
  service: string | undefined,
  paths: readonly PathInPlace[],
): PathInPlace | undefined {
  const same = paths.filter((path) =>
    path.shown === undefined
      ? path.service === service && path.target === upload.target
      : upload.isOf(path.shown),
  );
  // After an `up` of some services in another checkout, a path has two volumes.
  const own = same.filter((path) => path.service === service);
  const candidates = own.length > 0 ? own : same;
  if (candidates.length > 0) return candidates.find(({ writable }) => writable) ?? candidates[0];

  for (const directory of paths) {
    const inner = partBelow(directory.target, upload.target);
    const shown = `${directory.shown}/${inner}`;
    if (inner === undefined || !upload.isOf(shown)) continue;
    return { ...directory, shown, subpath: posix.join(directory.subpath ?? "", inner) };
  }
  return undefined;
}

/** Returns the paths in place of which an uploaded directory shows old copies, because no mount hides them. */
function pathsInside(
  upload: Upload,
  paths: readonly PathInPlace[],
  mounted: readonly string[],
): string[] {
  return paths.flatMap(({ target, shown }) => {
    const inner = partBelow(upload.target, target);
    if (inner === undefined || !shown?.endsWith(`/${inner}`) || mounted.includes(target)) return [];

    const directory = shown.slice(0, -`/${inner}`.length);
    return upload.isOf(directory) ? shown : [];
  });
}

function partBelow(directory: string, path: string): string | undefined {
  return path.startsWith(`${directory}/`) ? path.slice(directory.length + 1) : undefined;
}
