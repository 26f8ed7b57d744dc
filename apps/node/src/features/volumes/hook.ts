import { realpath, stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { messageOf } from "@flotilla/internal";
import { projectOfBindVolume } from "@flotilla/internal/compose";
import type {
  PreparationHook,
  PreparationRequest,
  Prepared,
  PreparedVolume,
} from "@flotilla/supervisor";
import type { ContainerVolume, PodSection, UnitModel } from "@flotilla/units";
import { mayBeCreatedFirst } from "../../agent/stops/host-paths.js";
import { isConfined } from "../../state/capabilities/confined.js";
import { claimsOn } from "../../state/data/claims.js";
import { isSticky, modelOf, tieOf, volumesOf } from "../../state/placement/ties.js";
import { ONE_OFF_LABEL } from "../../state/runs/launch.js";
import { isFromCompose } from "../../state/units/unit-models.js";
import { conflict, type VolumeContext, waitUntil } from "./context.js";
import { anonymousName, type CopyName, isStaged, keptCopies, newCopyId } from "./copies.js";
import type { LocalVolumes, Use } from "./local-volumes.js";
import type { MemoryVolumes } from "./memory-volumes.js";
import { activeMove } from "./placement.js";
import { needsConversion, snapshotVolumes } from "./policy.js";
import { wouldStayBehind } from "./precopy/warming.js";
import { createSubpath } from "./subpath.js";
import { FILE_ENTRY } from "./volume-disk.js";

/** How long the leader has to begin a conversion. It does not while a backup runs, or after a failure. */
const CONVERSION_MS = 5_000;

/** Returns why a unit must wait before it gets its volumes, if it must. */
export type VolumeWait = (model: UnitModel) => string | undefined;

/**
 * Provides a unit's volumes. It is also the machine's own check of the placement: a unit with data
 * starts only if the cluster's records name this machine and the data is still on its disk.
 */
export class VolumeHook implements PreparationHook {
  readonly name: string = "volumes";
  /** A volume that is being restored may be missing, which must not fail its unit. */
  readonly #waits: readonly VolumeWait[];
  readonly #context: VolumeContext;
  readonly #local: LocalVolumes;
  readonly #memory: MemoryVolumes;
  readonly #directoryId: string;
  /** Units that share a new volume must not both create it. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(
    context: VolumeContext,
    local: LocalVolumes,
    memory: MemoryVolumes,
    directoryId: string,
    waits: readonly VolumeWait[],
  ) {
    this.#waits = waits;
    this.#memory = memory;
    this.#context = context;
    this.#local = local;
    this.#directoryId = directoryId;
  }

  applies(model: UnitModel): boolean {
    return (model.pod ?? model.container) !== undefined || isSticky(model);
  }

  async prepare(request: PreparationRequest): Promise<Prepared | undefined> {
    const { name: unit, model, signal, progress } = request;
    const pod = model.container?.pod?.unit;
    const { view, models } = this.#context;
    const wanted = wantedVolumes(request, pod ? modelOf(pod, view, models)?.pod : undefined);
    if (wanted.length === 0 && !isSticky(model)) return undefined;
    const names = wanted.map(({ name, destination }) => name ?? anonymousName(unit, destination));
    const conversionDeadline = performance.now() + CONVERSION_MS;
    for (;;) {
      await waitUntil(this.#context.view, signal, () => {
        const mayBegin = performance.now() < conversionDeadline;
        const obstacle = this.#obstacle(model, names) ?? this.#comingConversion(model, mayBegin);
        if (obstacle !== undefined) progress(`waiting: ${obstacle}`);
        return obstacle === undefined;
      });
      this.#checkMachine(model);
      const uses: Use[] = [];
      const mayNest = isFromCompose(request.content);
      for (const volume of wanted) {
        uses.push({ ...volume, ...(await this.#provide(unit, volume)), mayNest });
      }
      // A move or a backup may have begun meanwhile. From here on, they see this unit.
      const isStale = uses.some((use) => this.#local.recordOf(use)?.discard);
      if (isStale || this.#obstacle(model, names) !== undefined) continue;
      this.#checkSubpaths(unit, uses);
      this.#local.uses.set(unit, uses);
      this.#memory.use(unit, wanted);
      const mounts = wanted.map((volume, i) => this.#mount(volume, uses[i]!, request.content));
      return { volumes: await Promise.all(mounts) };
    }
  }

  /**
   * Throws NodeError if a volume that is on this machine has lost its data, or lacks a subpath. It
   * creates and mounts nothing, so a run that uses the volumes is not disturbed.
   */
  async prepareAhead(request: PreparationRequest): Promise<void> {
    const { view, machineId } = this.#context;
    for (const { name, subpath, tmpfs } of wantedVolumes(request)) {
      const home = name === undefined ? undefined : view.records.volume.get(name)?.value;
      if (name === undefined || tmpfs !== undefined || home?.machine !== machineId) continue;
      const copy = { name, id: home.id };
      const isReplaced = activeMove(view, { units: [], volumes: [name] }) !== undefined;
      if (isReplaced || this.#local.recordOf(copy) === undefined) continue;
      const root = await this.#local.expect(copy);

      // The start creates the subpaths of a Compose bind mount.
      if (subpath === undefined || subpath === FILE_ENTRY || projectOfBindVolume(name)) continue;
      const source = join(await realpath(root), subpath);
      if (mayBeCreatedFirst(source, request)) continue;
      if ((await realpath(source).catch(() => undefined)) !== source)
        throw noSubpath(name, subpath);
    }
  }

  /** The running container has its mounts already. */
  async adopt(): Promise<undefined> {}

  async release(unit: string): Promise<void> {
    this.#local.uses.delete(unit);
    await this.#memory.release(unit);
  }

  /** Notes the volumes of a unit that an earlier daemon left running. */
  noteAdopted(model: UnitModel, content: string): void {
    const { view, machineId } = this.#context;
    const unit = model.name.name;
    this.#memory.use(unit, model.container?.volumes ?? []);
    const uses = [...view.records.volumeCopy].flatMap(([key, { value }]): Use[] => {
      const [name = "", id = "", machine] = key.split(/[@/]/);
      if (machine !== machineId) return [];
      if (value.unit === unit) return [{ name, id }];
      const mounted =
        (model.pod ?? model.container)?.volumes.filter((volume) => volume.name === name) ?? [];
      return mounted.map((volume) => ({ ...volume, name, id, mayNest: isFromCompose(content) }));
    });
    if (uses.length > 0 && !this.#local.uses.has(unit)) this.#local.uses.set(unit, uses);
  }

  #obstacle(model: UnitModel, names: readonly string[]): string | undefined {
    const { view, machineId } = this.#context;
    const tie = tieOf(model, view);
    if (tie !== undefined && tie.machine !== machineId) return tie.reason;
    const isUnbound =
      volumesOf(model).some((name) => !view.records.volume.has(name)) ||
      (isSticky(model) && !view.records.sticky.has(model.name.name));
    if (isUnbound) return "the place of its data is not recorded yet";
    const move = activeMove(view, { units: [], volumes: names });
    if (move !== undefined && !move.warming) return "its data is being moved";
    const own = { units: [model.name.name], volumes: names };
    if (wouldStayBehind(view, own, machineId)) return "it is being moved, and has a new volume";
    const frozen = names.find((name) => this.#local.isFrozen(name));
    if (frozen !== undefined) return `volume ${frozen} is being backed up`;
    return this.#waits.map((whyWaits) => whyWaits(model)).find(Boolean);
  }

  /** The conversion is a move, which would stop the unit a second time. */
  #comingConversion(model: UnitModel, mayBegin: boolean): string | undefined {
    const isComing = (name: string): boolean =>
      mayBegin || activeMove(this.#context.view, { units: [], volumes: [name] }) !== undefined;
    const volume = snapshotVolumes(model).find(
      (name) => needsConversion(this.#context, name) && isComing(name),
    );
    return volume && `volume ${volume} is about to get snapshots`;
  }

  #checkMachine(model: UnitModel): void {
    const unit = model.name.name;
    const home = isSticky(model) ? this.#context.view.records.sticky.get(unit)?.value : undefined;
    if (home?.directoryId === undefined || home.directoryId === this.#directoryId) return;
    throw conflict(
      `machine ${home.machineName} was reinstalled, so the data of ${unit} may be gone`,
      `put the data back, then run flotilla volume move --unit --force ${unit} ${home.machineName}`,
    );
  }

  #provide(unit: string, { name, destination }: ContainerVolume): Promise<CopyName> {
    const provided = this.#turn.then(() =>
      name === undefined ? this.#provideAnonymous(unit, destination) : this.#provideNamed(name),
    );
    this.#turn = provided.catch(() => undefined);
    return provided;
  }

  async #provideNamed(name: string): Promise<CopyName> {
    const { view, machineId } = this.#context;
    const local = this.#local;
    const home = view.records.volume.get(name)?.value;
    if (home?.machine !== machineId) throw new Error(`volume ${name} was moved or removed`);
    const copy = { name, id: home.id };
    const record = local.recordOf(copy);
    if (record?.discard) throw new Error(`volume ${name} was removed`);
    if (record !== undefined) await local.expect(copy);
    else if (!(await local.disk.has(copy))) await local.disk.create(copy);
    // Without the record, a later loss of the directory would look like a first use.
    await local.announce(copy);
    return copy;
  }

  async #provideAnonymous(unit: string, destination: string): Promise<CopyName> {
    const { view, machineId, log } = this.#context;
    const local = this.#local;
    const name = anonymousName(unit, destination);
    // A restore that has not been committed may have prepared a newer copy.
    const isFree = ({ id }: CopyName): boolean =>
      claimsOn(view, `volume-copy:${name}@${id}`).length === 0;
    const onDisk = (await local.disk.list(name)).filter(
      (copy) => !local.recordOf(copy)?.discard && !isStaged(view, copy) && isFree(copy),
    );
    const recorded = keptCopies(view).filter(
      (one) => one.name === name && one.machine === machineId && isFree(one),
    );
    const newest = [...onDisk, ...recorded]
      .map(({ id }) => id)
      .sort()
      .at(-1);
    const copy = { name, id: newest ?? newCopyId() };
    if (newest === undefined) await local.disk.create(copy);
    else await local.expect(copy);
    // The container does not have to wait for the store. The next start repeats this.
    local.announce(copy, { unit, destination }).catch((error: unknown) => {
      log.warn({ volume: name, reason: messageOf(error) }, "cannot record a volume");
    });
    return copy;
  }

  /**
   * A container that can write above a subpath could swap it for a link to the host's files. The
   * built-in runtime detects that, but the Docker engine does not.
   */
  #checkSubpaths(unit: string, uses: readonly Use[]): void {
    const controls = (above: Use, below: Use): boolean =>
      above.name === below.name &&
      !above.readOnly &&
      below.subpath !== undefined &&
      !below.mayNest &&
      (above.subpath === undefined || below.subpath.startsWith(`${above.subpath}/`));
    for (const [other, theirs] of this.#local.uses) {
      const clash = uses.find((own) =>
        theirs.some((one) => controls(own, one) || controls(one, own)),
      );
      if (clash === undefined || other === unit) continue;
      throw conflict(
        `cannot share volume ${clash.name} with ${other}: one mounts a subpath of what the other can write`,
        "mount the larger part read-only, or give both units separate subpaths",
      );
    }
  }

  async #mount(volume: ContainerVolume, copy: Use, content: string): Promise<PreparedVolume> {
    const { destination, readOnly, subpath, tmpfs } = volume;
    const root = await realpath(
      tmpfs === undefined
        ? this.#local.disk.pathOf(copy)
        : await this.#memory.mount(copy.name, tmpfs),
    );
    const isLinkedFile = subpath === FILE_ENTRY && !(await stat(root)).isDirectory();
    const source = isLinkedFile ? root : join(root, subpath ?? "");
    // A limited caller's read-only mount must add nothing to a path of the machine.
    const isLinked = this.#local.recordOf(copy)?.path !== undefined;
    const mayWrite = !(isLinked && readOnly && isConfined(content));
    // Docker creates the missing source of a bind mount.
    const isBind = copy.mayNest === true && projectOfBindVolume(copy.name) !== undefined;
    if (mayWrite && isBind && subpath !== undefined && !isLinkedFile)
      await createSubpath(root, subpath);
    if ((await realpath(source).catch(() => undefined)) !== source) {
      throw noSubpath(copy.name, subpath);
    }
    if (subpath !== undefined)
      return { source, destination, readOnly, populate: false, noLinks: true };
    return {
      source,
      destination,
      readOnly,
      populate: mayWrite && volume.copy && tmpfs === undefined,
    };
  }
}

function noSubpath(volume: string, subpath: string | undefined): Error {
  return conflict(
    `cannot mount ${subpath} of volume ${volume}: it does not exist or is a symbolic link`,
    "create it in the volume first",
  );
}

/** Returns the unit's volumes, and an anonymous one for each VOLUME of its image that has no mount. */
function wantedVolumes({ model, image }: PreparationRequest, pod?: PodSection): ContainerVolume[] {
  const { container } = model;
  if (container === undefined) return [...(model.pod?.volumes ?? [])];
  const normal = (path: string): string => resolve("/", path);
  const { volumes, binds, tmpfs, shares = [], labels } = container;
  const shared = pod ? [...pod.volumes, ...pod.binds] : [];
  const taken = new Set(
    [...volumes, ...binds, ...tmpfs, ...shares, ...shared].map((one) => normal(one.destination)),
  );
  // The data of `flotilla run` stays in its writable layer, and is deleted with it.
  const declared = ONE_OFF_LABEL in labels ? [] : Object.keys(image?.config.Volumes ?? {});
  const implicit = [...new Set(declared.map(normal))].filter(
    (path) => path !== "/" && !taken.has(path),
  );
  return [
    ...volumes.map((volume) => ({ ...volume, destination: normal(volume.destination) })),
    ...implicit.map((destination) => ({ destination, readOnly: false, copy: true })),
  ];
}
