import { posix } from "node:path";
import { isWithin } from "@flotilla/internal";
import { isUploadSource } from "@flotilla/internal/compose";
import type { UnitModel } from "@flotilla/units";
import { sourceOnMachine } from "../../state/data/system-directories.js";
import { modelOf } from "../../state/placement/ties.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { FeatureContext } from "../feature.js";
import { resourceId, shareName, UPLOADS_DIRECTORY } from "../projects/index.js";
import { allModels, copyKey, keptCopies } from "../volumes/index.js";
import { overridesOfUnit } from "./overrides.js";
import { below, type Place, type Relation, relationOf } from "./places.js";

/** Names data. The parts of checkpoints and the items of backups have this form. */
export interface DataRef {
  /** A volume, `VOLUME/SUBPATH`, or an absolute path of the machine. */
  readonly name: string;
  /** Default: the machine of the volume, or every machine. */
  readonly machine?: string;
  /** The path of the machine that a volume stands for. Default: the one that it stands for now. */
  readonly path?: string;
  /** Present for an anonymous volume. */
  readonly owner?: { readonly unit: string; readonly destination: string };
  /** Further volumes and paths whose users count as its own. */
  readonly covers?: readonly string[];
  /** Relative paths inside it that belong to other data. */
  readonly excluded?: readonly string[];
}

/** A place that a unit has mounted. */
export interface Mount extends Place {
  readonly unit: string;
  /** Unknown on a worker, unless the unit's file names it. */
  readonly project: string | undefined;
  /** The volume or host path that the unit names. A directory such as `%h` is expanded. */
  readonly source: string;
  readonly subpath: string | undefined;
  readonly destination: string;
  readonly writable: boolean;
  /** The unit names an upload, and its machine mounts this host path instead. */
  readonly isOverride?: boolean;
}

/** A mount, and how it lies to the data that was asked for. */
export interface Overlap extends Mount {
  readonly relation: Relation;
}

/** A mount by the name of its source, which is not resolved to a place. */
export type DeclaredMount = Pick<
  Mount,
  "source" | "subpath" | "destination" | "writable" | "isOverride"
>;

/** Returns the machine that has a unit's paths and anonymous volumes, even while the unit is stopped. */
export function machineOfData(view: ClusterView, unit: string): string | undefined {
  return (view.records.sticky.get(unit) ?? view.schedule.get(unit))?.value.machine;
}

/**
 * Finds the units that read and write data, by comparing places and not names. An instance serves one
 * decision: it does not notice units that change after its first query.
 *
 * It cannot see use over the network, programs of the host, or aliases through hard links, NFS or mergerfs.
 */
export class DataMap {
  readonly #known: Pick<FeatureContext, "view" | "models">;
  /** By the managed volume that they lie in, or by `/`. */
  #mounts: Map<string, Mount[]> | undefined;

  constructor(known: Pick<FeatureContext, "view" | "models">) {
    this.#known = known;
  }

  /** Returns the real place of data. */
  placeOf({ name, machine, path }: DataRef): Place {
    if (isHostPath(name)) return this.#realPlace(machine ?? "", name);
    const [volume = "", ...inner] = name.split("/");
    const { records } = this.#known.view;
    const home = records.volume.get(volume)?.value;
    const copy =
      home && records.volumeCopy.get(copyKey({ name: volume, id: home.id }, home.machine));
    const linked = path ?? copy?.value.path;
    // The name of a managed volume is the same on whichever machine it is, unless it is anonymous.
    if (linked === undefined) return { machine: home ? "" : (machine ?? ""), path: name };
    const root = this.#realPlace(machine ?? home?.machine ?? "", linked);
    return { ...root, path: below(root.path, inner.join("/")) };
  }

  /** Tells whether all files of `inner` are a part of `outer`. */
  contains(outer: DataRef, inner: DataRef): boolean {
    const [around, place] = [this.placeOf(outer), this.placeOf(inner)];
    const isExcluded = outer.excluded?.some((subpath) =>
      isWithin(place.path, below(around.path, subpath)),
    );
    return (relationOf(place, around) ?? "around") !== "around" && !isExcluded;
  }

  /** Returns the mounts of the cluster's units that are at, inside or around data. */
  overlapping(data: DataRef): Overlap[] {
    this.#mounts ??= this.#listMounts();
    const mounts = this.#mounts.get(rootOf(this.placeOf(data))) ?? [];
    return this.#overlaps(mounts, data);
  }

  /**
   * Tells whether a unit can change any of this data, if it runs on the data's machine. The model may be
   * one that the cluster does not have yet, or no longer has.
   */
  writes(model: UnitModel, data: readonly DataRef[]): boolean {
    return this.#uses(model, data, ({ writable }) => writable);
  }

  /**
   * Tells whether a unit must stop while this data is replaced. A reader at or inside it would see half of
   * the files, or keep a directory that is gone.
   */
  mustRestart(model: UnitModel, data: readonly DataRef[]): boolean {
    return this.#uses(model, data, isRestarted);
  }

  /**
   * Returns the named volumes, host paths and shares that a unit mounts on a machine; by default, on its own.
   * A container also has those of its pod.
   */
  declaredMounts(model: UnitModel, machine?: string): DeclaredMount[] {
    const { view, models } = this.#known;
    const home = machine || machineOfData(view, model.name.name);
    const pod = model.container?.pod && modelOf(model.container.pod.unit, view, models);
    const shares = (model.container?.shares ?? []).map(({ name, destination, readOnly }) => ({
      source: shareName(name),
      subpath: undefined,
      destination,
      writable: !readOnly,
    }));
    const local = [model.pod ?? model.container, pod?.pod].flatMap((section) => [
      ...(section?.volumes ?? []).flatMap(({ name, subpath, destination, readOnly }) =>
        name === undefined ? [] : { source: name, subpath, destination, writable: !readOnly },
      ),
      ...(section?.binds ?? []).map(({ source, destination, readOnly }) => ({
        source: keptUploadOf(model, source) ?? sourceOnMachine(view, home, source),
        subpath: undefined,
        destination,
        writable: !readOnly,
      })),
    ]);

    const overrides = overridesOfUnit(this.#known, model, home).map((override) => ({
      source: override.source,
      subpath: undefined,
      destination: override.target,
      writable: !override.readOnly,
      isOverride: true,
    }));
    const overridden = new Set(overrides.map((mount) => mount.destination));
    const remaining = local.filter((mount) => !overridden.has(mount.destination));
    return [...remaining, ...overrides, ...shares];
  }

  /** Returns the project of a unit, also before it is recorded as the owner. */
  projectOf(unit: string): string | undefined {
    const { view, models } = this.#known;
    const file = view.units.get(unit)?.value;
    const owner = view.records.owner.get(resourceId({ kind: "unit", name: unit }))?.value.project;
    const { compose, folder } = (file && models.get(unit, file)) ?? {};
    // A Compose project gets none of the data of a folder with its name.
    const namesake = folder && view.records.project.get(folder)?.value;
    return namesake && !namesake.isFolder ? owner : (owner ?? compose?.project);
  }

  /** Tells whether a unit has a mount that overlaps any of the data, and that `counts`. */
  #uses(model: UnitModel, data: readonly DataRef[], counts: (mount: Overlap) => boolean): boolean {
    return data.some((datum) => {
      if (datum.owner !== undefined) return datum.owner.unit === model.name.name;
      const machine = datum.machine ?? "";
      const mounts = this.#mountsOf(model, machine);
      const covered = (datum.covers ?? []).map((name) => ({ name, machine }));
      // A volume may be named before it exists, or before it stands for its path again.
      const isNamed = (mount: Mount): boolean => mount.source === datum.name && !mount.subpath;
      return (
        mounts.some((mount) => isNamed(mount) && counts({ ...mount, relation: "at" })) ||
        [datum, ...covered].some((each) => this.#overlaps(mounts, each).some(counts))
      );
    });
  }

  #overlaps(mounts: readonly Mount[], data: DataRef): Overlap[] {
    const place = this.placeOf(data);
    const excluded = (data.excluded ?? []).map((inner) => below(place.path, inner));
    return mounts.flatMap((mount) => {
      const relation = relationOf(mount, place);
      const isOwn = relation !== undefined && !excluded.some((path) => isWithin(mount.path, path));
      return isOwn ? { ...mount, relation } : [];
    });
  }

  #listMounts(): Map<string, Mount[]> {
    const { view } = this.#known;
    const named = allModels(this.#known).flatMap((model) =>
      this.#mountsOf(model, model.fleet.global ? "" : machineOfData(view, model.name.name)),
    );
    // An image declares most anonymous volumes, so only their records know them.
    const anonymous = keptCopies(view).flatMap(({ name, machine, unit, destination = "" }) => {
      if (unit === undefined || !view.units.has(unit)) return [];
      const mount = { source: name, subpath: undefined, destination, writable: true };
      return { ...mount, unit, project: this.projectOf(unit), machine, path: name };
    });
    return Map.groupBy([...named, ...anonymous], rootOf);
  }

  /** Resolves a unit's mounts. One whose directory was renamed has its present place, and that of its next start. */
  #mountsOf(model: UnitModel, machine: string | undefined): Mount[] {
    const unit = model.name.name;
    return this.declaredMounts(model, machine).flatMap((declared) => {
      const { source, subpath, destination } = declared;
      if (isHostPath(source) && machine === undefined) return [];
      const place = this.placeOf(
        isHostPath(source) ? { name: source, machine: machine! } : { name: below(source, subpath) },
      );
      const mount = { ...declared, ...place, unit, project: this.projectOf(unit) };
      const moved = this.#known.view.records.dataPlaces
        .get(place.machine)
        ?.value.moved.find((report) => report.unit === unit && report.destination === destination);
      return moved ? [mount, { ...mount, path: moved.path }] : mount;
    });
  }

  #realPlace(machine: string, given: string): Place {
    const links = this.#known.view.records.dataPlaces.get(machine)?.value.links ?? {};
    const path = given.startsWith("/") ? posix.resolve(given) : given;
    return { machine, path: Object.hasOwn(links, path) ? links[path]! : path };
  }
}

/** Tells whether the unit of a mount stops while the data that it overlaps is replaced. */
export function isRestarted({ writable, relation }: Overlap): boolean {
  return writable || relation !== "around";
}

/** Tells a mount's host path, which may begin with a specifier, from a volume's name. */
export function isHostPath(source: string): boolean {
  return !/^[A-Za-z0-9]/.test(source);
}

/** Returns the path of a container's copy of a writable upload, if that is the source of a mount. */
function keptUploadOf({ name }: UnitModel, source: string): string | undefined {
  const path = source.replace(/^%C\/[^/]+/, UPLOADS_DIRECTORY);
  return isUploadSource(source) && path.startsWith(`${UPLOADS_DIRECTORY}/${name.name}.`)
    ? path
    : undefined;
}

function rootOf({ path }: Place): string {
  return isHostPath(path) ? "/" : path.split("/", 1)[0]!;
}
