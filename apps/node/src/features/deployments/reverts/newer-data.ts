/**
 * The one rule for every automatic way back: an earlier image never starts on data that a newer image
 * could write to, because that may have migrated it. Data that is reached over the network is not seen.
 */

import { formatReference, tryParseReference } from "@flotilla/image/reference";
import type { UnitModel } from "@flotilla/units";
import type { UnitRecord } from "../../../state/records.js";
import { recordedRunOf } from "../../../state/runs/run-record.js";
import { definitionOfUnit } from "../../../state/units/definitions.js";
import { withContainers } from "../../../state/units/pods.js";
import {
  below,
  DataMap,
  hasFiles,
  machineOfData,
  type Place,
  relationOf,
} from "../../data/index.js";
import type { FeatureContext } from "../../feature.js";
import { imagesIn } from "../../images/index.js";
import { anonymousName, keptCopies } from "../../volumes/index.js";

export type Known = Pick<FeatureContext, "view" | "models">;

/** A unit, and a file that it has had or is to get. */
export interface Version {
  readonly unit: string;
  readonly file: UnitRecord;
}

/** A change that has failed, and the way back from it. */
export interface Return {
  /** The versions that would start again. */
  readonly earlier: readonly Version[];
  /** The versions that the change deploys. */
  readonly newer: readonly Version[];
  /** Those of `newer` whose programs may have run. */
  readonly started: readonly Version[];
}

interface Mount extends Place {
  readonly destination: string;
  readonly writable: boolean;
}

interface Container {
  readonly unit: string;
  /** The unit whose file has it: its pod, or itself. */
  readonly owner: string;
  /** The digest, so that a tag may move or be renamed. Without a pin, it is the reference. */
  readonly image: string;
  readonly isJob: boolean;
  readonly mounts: readonly Mount[];
}

/**
 * Returns the path at which a container would find data that a newer image could write to, or undefined
 * if the way back is safe. Besides the started versions, the writers are the other units that have a new
 * image, and jobs, because a migration runs before the service that needs it.
 */
export function findNewerData(change: Return, known: Known): string | undefined {
  const [path] = findUnitsOnNewerData(change, known).values();
  return path;
}

/** Like {@link findNewerData}, and returns such a path for each of the `earlier` units that has one. */
export function findUnitsOnNewerData(change: Return, known: Known): Map<string, string> {
  const map = new DataMap(known);
  const containersIn = (versions: readonly Version[]): Container[] =>
    versions.flatMap((version) => containersOf(version, map, known));
  const earlier = containersIn(change.earlier);
  const newer = containersIn(change.newer);

  const outdated = earlier.filter(
    (old) => !newer.some(({ unit, image }) => unit === old.unit && image === old.image),
  );
  if (outdated.length === 0) return new Map();

  const changed = new Set([...earlier, ...newer].map(({ unit }) => unit));
  const others = containersIn(deployedVersions(known))
    .filter(({ unit }) => !changed.has(unit))
    .filter(({ image, isJob }) => isJob || newer.some((next) => next.image === image));
  const keepsImage = ({ unit }: Container): boolean =>
    earlier.some((old) => old.unit === unit) && !outdated.some((old) => old.unit === unit);
  const started = containersIn(change.started).filter((container) => !keepsImage(container));

  // A unit that was only renamed runs the same code.
  const hadImage = (mount: Mount, image: string): boolean =>
    outdated.some((old) => old.image === image && old.mounts.some((own) => overlaps(own, mount)));
  const isWrittenBy = (writers: readonly Container[], mount: Mount): boolean =>
    writers.some(
      ({ image, mounts }) =>
        mounts.some((own) => own.writable && overlaps(own, mount)) && !hadImage(mount, image),
    );

  // A service that only reads the files of a job has no data of its own.
  const isNewer = (mount: Mount): boolean =>
    isWrittenBy(started, mount) || (mount.writable && isWrittenBy(others, mount));
  const paths = new Map<string, string>();
  for (const { owner, mounts } of outdated) {
    const mount = mounts.find(isNewer);
    if (mount !== undefined) paths.getOrInsert(owner, mount.destination);
  }
  return paths;
}

/** Completes "it was not rolled back, because" for a result of {@link findNewerData}. */
export function newerDataText(path: string): string {
  return `a newer image may have migrated the data in ${path}`;
}

function overlaps(a: Place, b: Place): boolean {
  return relationOf(a, b) !== undefined;
}

/** Lists the cluster's units, except templates and those that were only submitted. */
function deployedVersions({ view }: Known): Version[] {
  return [...view.units]
    .filter(
      ([unit]) =>
        view.schedule.has(unit) ||
        view.states.has(unit) ||
        recordedRunOf(view, unit)?.outcome?.as === "job",
    )
    .map(([unit, { value: file }]) => ({ unit, file }));
}

function containersOf({ unit, file }: Version, map: DataMap, known: Known): Container[] {
  const { model } = known.models.get(unit, file);
  if (model === undefined) return [];

  const digests = imagesIn(definitionOfUnit(unit, file, known.models).pins);
  const ofPod = model.pod ? mountsOf(model, map, known) : [];
  return withContainers(model).flatMap((member) => {
    if (member.container === undefined) return [];
    const { image } = member.container;
    const reference = tryParseReference(image);
    return {
      unit: member.name.name,
      owner: unit,
      image: (reference && digests.get(formatReference(reference))) ?? image,
      isJob: member.service?.type === "oneshot",
      mounts: [...mountsOf(member, map, known), ...ofPod],
    };
  });
}

/** Lists a unit's volumes, shares and paths of the machine, without those that keep no files. */
function mountsOf(model: UnitModel, map: DataMap, { view }: Known): Mount[] {
  const unit = model.name.name;
  const machine = machineOfData(view, unit) ?? "";
  const volumes = (model.pod ?? model.container)?.volumes ?? [];

  const inMemory = volumes.flatMap(({ name, tmpfs }) => (tmpfs === undefined ? [] : name));
  const declared = map
    .declaredMounts(model, machine)
    .filter(({ source }) => !inMemory.includes(source) && !isRuntimePath(source))
    .map(({ source, subpath, destination, writable }) => ({
      ...map.placeOf({ name: below(source, subpath), machine }),
      destination,
      writable,
    }));

  // Only the machines know the volumes that an image declares. They report them before a start.
  const ofImage = keptCopies(view).flatMap((copy) =>
    copy.unit === unit ? (copy.destination ?? []) : [],
  );
  const ofFile = volumes.flatMap(({ name, destination }) => (name ? [] : destination));
  const anonymous = [...ofFile, ...ofImage].map((destination) => ({
    machine: "",
    path: anonymousName(unit, destination),
    destination,
    writable: true,
  }));
  return [...declared, ...anonymous];
}

/** Tells whether a source is a device, a socket or the like. */
function isRuntimePath(source: string): boolean {
  return source.startsWith("/") ? !hasFiles(source) : source.startsWith("%t");
}
