import type { Consequence, PostBackupRestore, Warning } from "@flotilla/client";
import { consequence, harmless, requested } from "@flotilla/client/internal";
import { isWithin } from "@flotilla/internal";
import { nameOfMachine } from "../../../state/membership/roster.js";
import { isTrial } from "../../../state/membership/trial.js";
import { below, DataMap, relationOf, splitName } from "../../data/index.js";
import { conflict, findVolume, targetMachine } from "../../volumes/index.js";
import { missing } from "../browse.js";
import type { BackupContext } from "../context.js";
import { excludedNames } from "../exclusions.js";
import { requireTrusted } from "../exposed-machines.js";
import { type Item, unplacedPaths } from "../items.js";
import { type Layer, layersOf, narrowed, type Source } from "../layers.js";
import type { ExpectedDisks } from "../lost-mounts.js";
import { hostPathOf } from "../machine/item-files.js";
import { requireCapable } from "../machine/tasks.js";
import { Notices } from "../notices.js";
import { isUploadCopy } from "../upload-copies.js";
import { sparedNotices } from "./restore-gaps.js";
import { withoutReadOnly } from "./restore-read-only.js";
import { resolveName, type Selected, select } from "./select-restore.js";

/** The files that a restored volume or path gets. Paths are relative to it. */
interface Content {
  readonly layers: readonly Layer[];
  /** The paths that stay as they are. */
  readonly spared: readonly string[];
  /** The paths that are replaced, unless that is all of it. */
  readonly only?: readonly string[];
  /** The file or directory inside it that the request names. */
  readonly named?: string;
}

/** One volume or path, and the machine that it is restored on. `snapshot` is the outermost one. */
export interface Step<S extends Source = Source>
  extends Pick<Item, "type" | "name" | "owner">,
    Content {
  readonly snapshot: S;
  readonly machine: string;
  /** The data that it replaces, which may be on a machine that is down. */
  readonly item: Item | undefined;
  /** The volume stood for this path of a lost machine, and will stand for it on `machine`. */
  readonly link?: string;
  /** The disks that must be mounted on `machine`. */
  readonly disks?: readonly ExpectedDisks[];
}

/** Decides what a restore does, from the cluster's records alone. Throws if it is refused. */
export function planRestore<S extends Source>(
  known: BackupContext,
  items: readonly Item[],
  snapshots: readonly S[],
  request: PostBackupRestore,
): { readonly steps: Step<S>[]; readonly notices: Notices } {
  const { view, machineId } = known;
  const isUp = (machine: string | undefined): boolean => view.machines.has(machine ?? "");
  const isLost = ({ home }: Selected<S>): boolean => home !== undefined && !isUp(home);
  const chosen = request.machine === undefined ? undefined : targetMachine(known, request.machine);
  const notices = new Notices();
  // A restored cluster unloads a unit whose path was not restored.
  const unplaced = (chosen === undefined ? [] : unplacedPaths(known, chosen)).filter(
    ({ name }) => !items.some((one) => one.name === name),
  );
  const map = new DataMap(known);
  const named =
    request.volume === undefined
      ? undefined
      : resolveName(known, [...items, ...unplaced], request.volume);
  const asked = { ...request, ...(named && { volume: named.name }) };
  // A request for one path inside a volume does not ask for the volume's other parts.
  const skipped = named?.only ? new Notices() : notices;
  const selected = select(known, [...items, ...unplaced], snapshots, asked, skipped);
  // A path inside a volume is not in any of the volume's parts, or it would have been found there.
  const own = named?.only
    ? selected.filter(({ name, part }) => below(name, part) === named.name)
    : selected;
  let places = withContent(map, snapshots, own, named?.only);
  if (places.length === 0) throw missing(request.volume ?? "");
  // Several machines may have the path, and --machine stands for those that are down.
  if (chosen !== undefined && request.project === undefined && places.some(isLost)) {
    places = places.filter(isLost);
  }
  // A deleted volume returns to its project's other data, with which it may have to be mounted.
  const source = request.as === undefined ? places[0]?.snapshot.project : undefined;
  const neighbours = items.filter(({ project }) => source !== undefined && project === source);
  const homes = [...places.map(({ home }) => home), ...neighbours.map(({ machine }) => machine)];
  const fallback = chosen ?? homes.find(isUp) ?? machineId;
  const stepOf = (place: Selected<S> & Content): Step<S> => {
    const { snapshot, type, name, item, home, layers, spared, only } = place;
    const where = `${name} is on ${nameOfMachine(view, home ?? "")}`;
    if (isLost(place) && chosen === undefined) {
      throw conflict(
        `${where}, which is down`,
        "start that machine, or choose another with --machine",
      );
    }
    if (isUp(home) && chosen !== undefined && home !== chosen && request.project === undefined) {
      throw conflict(where, "leave out --machine to restore it there");
    }
    const machine = isUp(home) ? home! : fallback;
    if (machine !== home && items.some((one) => one.name === name && one.machine === machine)) {
      const message = `${nameOfMachine(view, machine)} has other data at ${name}`;
      throw conflict(message, "choose another machine with --machine");
    }
    requireTrusted(known.view, machine);
    requireCapable(known, machine);
    const owner = item?.owner && { owner: item.owner };
    const isPart = named !== undefined && (!!named.only || splitName(named.name)[1] !== "");
    if (isPart && machine !== item?.machine) {
      throw conflict(
        `cannot restore only a part of ${name} as new data`,
        `name all of ${name} instead`,
      );
    }
    const content = {
      layers,
      spared,
      ...(only && { only }),
      ...(place.named && { named: place.named }),
    };
    return { type, name, snapshot, machine, item, ...content, ...owner };
  };
  let steps = places.map(stepOf);
  if (request.project !== undefined && request.as === undefined) {
    steps = withoutReadOnly(known, steps, request, notices);
  }
  // A sticky unit that leaves a lost machine would start at once, without the rest of its data.
  const leaving = new Set(places.filter(isLost).flatMap(({ item }) => item?.users ?? []));
  for (const unit of leaving) {
    const home = view.records.sticky.get(unit)?.value.machine;
    for (const item of home === undefined || isUp(home) ? [] : items) {
      const isBound = (item.type === "path" || item.owner) && item.users.includes(unit);
      if (!isBound || steps.some((one) => one.item === item)) continue;
      const snapshot = snapshots.find((one) => one.item === item.key && one.method !== "dump");
      if (snapshot === undefined) {
        if (!isUploadCopy(item)) notices.add(startsWithout(unit, item));
        continue;
      }
      const { type, name, excluded = [] } = item;
      const bound = { type, name, snapshot, item, home, excluded };
      steps.push(...withContent(map, snapshots, [bound], undefined).map(stepOf));
      for (const user of item.users) leaving.add(user);
    }
  }
  // A path may have been backed up on an earlier machine too. Its newest snapshot comes last.
  steps.sort((a, b) => a.snapshot.time - b.snapshot.time);
  // A directory may also have several names.
  const keyOf = (step: Step): string =>
    `${step.machine} ${isInPlace(step) ? map.placeOf(step).path : step.name}`;
  const unique = [...new Map(steps.map((one) => [keyOf(one), one])).values()];
  const filled = unique.map((step) => ({
    ...step,
    item: sourceOf(step, items, request),
    isInPlace: isInPlace(step),
  }));
  notices.add(...sparedNotices(map, items, filled, excludedNames(view)));
  notices.add(...lostLinkWarnings(map, unique));
  notices.add(...unique.flatMap((step) => systemFilesAt(known, step, named?.name) ?? []));
  unique.sort((a, b) => b.type.localeCompare(a.type));
  return { steps: withLinks(known, items, unique, notices), notices };
}

/** Returns the present data that a step's snapshot is a copy of. */
function sourceOf(
  { item, snapshot }: Step,
  items: readonly Item[],
  { as }: PostBackupRestore,
): Item | undefined {
  return as === undefined ? item : items.find(({ key }) => key === snapshot.item);
}

/** A machine that takes over a path below /etc may have files of its own there. */
function systemFilesAt(
  { view }: BackupContext,
  { name, machine, item }: Step,
  named: string | undefined,
): Consequence | undefined {
  if (!isWithin(name, "/etc") || item?.machine === machine || name === named) return undefined;
  const message = `any files that ${nameOfMachine(view, machine)} has at ${name} would be moved aside`;
  return consequence("shared-data", name, message);
}

function startsWithout(unit: string, { name, method }: Item): Warning | Consequence {
  if (method === "none") return requested(`${unit} starts without ${name}, which has no backups`);
  const message = `${unit} would start without ${name}, whose files have no backup`;
  return consequence("not-restored", name, message);
}

/** Returns the volumes that stood for paths of a lost machine to those paths. Warns of each that cannot be. */
function withLinks<S extends Source>(
  known: BackupContext,
  items: readonly Item[],
  steps: readonly Step<S>[],
  notices: Notices,
): Step<S>[] {
  const occupants = [...items];
  return steps.map((step) => {
    const { name, item, machine } = step;
    if (item?.path === undefined || item.machine === machine) return step;

    const obstacle = obstacleToLink(known, item, machine, occupants);
    if (obstacle !== undefined) {
      notices.add(
        harmless(
          `${item.path} is restored into the volume ${name}, because ${obstacle}; to use the path again, set it to in-place in x-flotilla.binds, or with Bind= in a folder's [X-Folder]`,
        ),
      );
      return step;
    }
    occupants.push({ ...item, machine });
    return { ...step, link: item.path };
  });
}

/** Returns why a volume cannot have its path on another machine, if there is a reason. */
function obstacleToLink(
  known: BackupContext,
  item: Item,
  machine: string,
  occupants: readonly Item[],
): string | undefined {
  const { view } = known;
  if (isTrial(view)) return "the original cluster may be using that path on a file server";
  // A machine reports the paths of its volumes itself. A worker must not choose where another one writes.
  const wasOnWorker = view.records.member.get(item.machine)?.value.role === "worker";
  if (wasOnWorker && !item.isPathDeclared) return "only a worker has recorded that path";

  const map = new DataMap(known);
  const place = map.placeOf({ ...item, machine });
  const rival = occupants.find((other) => {
    if (other.machine !== machine) return false;
    const relation = relationOf(map.placeOf(other), place);
    return relation === "at" || (relation === "inside" && other.project !== item.project);
  });
  return rival && `${nameOfMachine(view, machine)} has the data of ${rival.name} there`;
}

/** Returns the units that follow restored data to its machine, or restart with it. */
export function unitsOf(known: BackupContext, steps: readonly Step[]): string[] {
  const units = steps.flatMap(({ type, name, owner, item, machine }) => {
    if (type === "volume") return owner?.unit ?? findVolume(known, name)?.units ?? [];
    return item?.machine === machine ? [] : (item?.users ?? []);
  });
  return [...new Set(units)];
}

/** Tells whether a step replaces files in their directory. Otherwise it makes a new copy of a volume. */
export function isInPlace({ type, item, machine, spared, only }: Step): boolean {
  if (type === "path") return true;
  return item?.machine === machine && (!!item.path || spared.length > 0 || only !== undefined);
}

/** Joins the snapshots of a volume's parts, and finds the files that each restored place gets. */
function withContent<S extends Source>(
  map: DataMap,
  snapshots: readonly S[],
  selected: readonly Selected<S>[],
  only: string | undefined,
): (Selected<S> & Content)[] {
  const isSame = (a: Selected<S>, b: Selected<S>): boolean =>
    a === b || (a.type === "volume" && a.name === b.name);
  const ordered = selected.toSorted((a, b) => (a.part?.length ?? 0) - (b.part?.length ?? 0));
  return ordered.flatMap((first) => {
    const own = ordered.filter((one) => isSame(one, first));
    if (own[0] !== first) return [];
    const parts = own.map(({ part = "" }) => part);
    const all = own.map(({ snapshot, part = "", excluded }) => {
      const apart = excluded.map((one) => below(part, one));
      const { layers, lacking } = layersOf(map, snapshots, snapshot, part, apart);
      return { layers, spared: [...apart, ...lacking] };
    });
    const layers = all.flatMap((one) => one.layers);
    const spared = all.flatMap((one) => one.spared).filter((one) => !parts.includes(one));
    if (only !== undefined) {
      const path = below(first.part ?? "", only);
      if (spared.some((one) => isWithin(path, one))) throw missing(below(first.name, path));
      const inside = spared.filter((one) => isWithin(one, path));
      const part = narrowed(layers, path);
      return { ...first, layers: part, spared: inside, only: [path], named: path };
    }
    const isWhole =
      parts[0] === "" && !parts.some((part) => spared.some((one) => isWithin(part, one)));
    return { ...first, layers, spared, ...(!isWhole && { only: parts }) };
  });
}

/** Names the targets of the symbolic links that a lost machine had. Their disks may have survived it. */
function lostLinkWarnings(map: DataMap, steps: readonly Step[]): Warning[] {
  return steps.flatMap(({ item, machine }) => {
    const path = item && hostPathOf(item);
    if (item === undefined || path === undefined || item.machine === machine) return [];
    const target = map.placeOf(item).path;
    if (target === path || target === map.placeOf({ name: path, machine }).path) return [];
    return harmless(
      `on ${item.machineName}, ${path} led to ${target} through a symbolic link; if that disk has survived, it may have newer files than the backup`,
    );
  });
}
