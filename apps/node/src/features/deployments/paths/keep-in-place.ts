/** Rewrites an earlier unit file, so that it brings back no upload of a path that is in place now. */
import { posix } from "node:path";
import { splitPins, withPins } from "@flotilla/client/internal";
import { parseUnitFile, serviceNameOf } from "@flotilla/units";
import {
  podContainerFiles,
  withoutPodContainers,
  withPodContainers,
} from "@flotilla/units/internal";
import { withoutOrigin } from "../../../state/units/unit-hash.js";
import { parseUnit } from "../../../state/units/unit-models.js";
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
export interface KeptFile {
  readonly content: string;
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

/** Mounts `paths` wherever the pinned file of a container or pod has an upload of them. It is a pure function. */
export function keepInPlace(
  project: string,
  { name, content }: { readonly name: string; readonly content: string },
  paths: readonly PathInPlace[],
): KeptFile {
  if (paths.length === 0) return { content, kept: [], outdated: [] };

  const kept: string[] = [];
  const outdated: string[] = [];
  const droppedConfigs: string[] = [];
  // A unit that runs on every machine cannot have a volume.
  const isGlobal = parseUnit(name, content).model?.fleet.global === true;

  function rewriteContainer(unit: string, text: string): string {
    const { compose, model } = parseUnit(unit, text);
    const uploads = uploadsIn(project, text);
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
        droppedConfigs.push(...upload.configs);
      }
    }
    return replaceUploads(text, replacements);
  }

  const { source, pins } = splitPins(content);
  const text = mapContainers(name, source, rewriteContainer);
  if (kept.length === 0) return { content, kept, outdated };

  const newPins: Record<string, string> = { ...withoutOrigin(pins), "volumes:local": "required" };
  for (const config of droppedConfigs) {
    if (!text.includes(config)) delete newPins[`config:${config}`];
  }
  return { content: withPins(text, newPins), kept, outdated };
}

/** Applies `rewrite` to a container's file, or to that of each container in a pod. */
function mapContainers(
  unit: string,
  text: string,
  rewrite: (unit: string, text: string) => string,
): string {
  const file = parseUnitFile(text);
  const members = podContainerFiles(file);
  if (members.length === 0) return rewrite(unit, text);

  const rewritten = members.map((member) => ({
    ...member,
    content: rewrite(serviceNameOf(member.file), member.content),
  }));
  return withPodContainers(withoutPodContainers(file), rewritten);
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
