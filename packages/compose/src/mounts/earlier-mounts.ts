/** Compares an application's mounts with those that it had, so that data follows a mount or is not left unnoticed. */
import { bindVolumePrefix, isSharedUploadVolume } from "@flotilla/internal/compose";
import { isUploadOf } from "@flotilla/internal/node";
import { resolve } from "../local-path.js";
import type { Application, MountOptions } from "./inputs.js";
import { absolute, type LocalPath } from "./local-paths.js";
import type { BindPlan, LeftMount } from "./types.js";

type Place = Pick<LeftMount, "service" | "target">;

/** The mounts that have had a writable upload, a shared upload or a pinned copy. Some may be down. */
export class EarlierMounts {
  readonly #application: Application;
  readonly #options: MountOptions;
  readonly #paths: readonly LocalPath[];
  readonly #mounts = new Map<string, LeftMount>();

  constructor(application: Application, options: MountOptions, paths: readonly LocalPath[]) {
    this.#application = application;
    this.#options = options;
    this.#paths = paths;

    for (const { service = "", target = "", treatment, readOnly } of options.knownPaths?.mounts ??
      []) {
      if (treatment === "upload" && !readOnly) this.#add({ service, target, readOnly });
    }
    for (const [volume, { mounts }] of options.volumeOrigins ?? []) {
      for (const mount of mounts) this.#add({ ...mount, volume });
    }

    // A deployed unit knows better than any record.
    for (const [key, { service }] of this.#mounts) {
      if (application.deployed.has(service)) this.#mounts.delete(key);
    }
    for (const [service, { mounts }] of application.deployed) {
      for (const [target, { kind, source, subpath, readOnly }] of mounts) {
        if (kind === "volume") this.#add({ service, target, readOnly, volume: source, subpath });
        else if (kind === "upload" && !readOnly) this.#add({ service, target, readOnly });
      }
    }
  }

  /**
   * Returns the pinned copies by the local path that each belongs to. A copy follows its mounts to another
   * path if its own is gone, as the files would under Docker.
   */
  async pinnedCopies(): Promise<Map<string, string>> {
    const copies = new Map<string, string>();
    for (const [volume, { shown }] of this.#options.volumeOrigins ?? []) {
      if (this.#isPinned(volume)) copies.set(shown, volume);
    }

    for (const path of this.#paths) {
      const mounts = this.#at(path);
      const { volume, subpath } = mounts[0] ?? {};
      if (volume === undefined || !this.#isPinned(volume) || copies.has(path.shown)) continue;
      const isWhole = subpath === (path.facts?.kind === "file" ? "content" : undefined);
      const isTheOnlyOne = mounts.every((one) => one.volume === volume && one.subpath === subpath);
      const before = this.#pathOf(mounts[0]!, copies);
      if (!isWhole || !isTheOnlyOne || before === undefined || !(await this.#isGone(before)))
        continue;
      copies.delete(before);
      copies.set(path.shown, volume);
    }
    return copies;
  }

  /** Tells whether a path takes the place of a writable upload in all of its mounts. */
  continuesUpload(path: LocalPath): boolean {
    return path.uses.every(({ service, mount }) => {
      const before = this.#mounts.get(keyOf({ service, target: absolute(mount.target) }));
      return before !== undefined && before.volume === undefined && !mount.readOnly;
    });
  }

  /** Lists the earlier mounts whose data the mounts of a path replace, and that no path in `all` keeps. */
  async leftBy(plan: BindPlan, all: readonly BindPlan[]): Promise<LeftMount[]> {
    const isKept = (before: LeftMount): boolean => all.some((other) => hasData(other, before));
    const left = plan.mounts.flatMap((mount) => {
      const before = this.#mounts.get(keyOf(mount));
      const hasOwnCopy = plan.action === "upload" && !plan.isShared && !mount.readOnly;
      if (before === undefined) return [];
      return (before.volume === undefined ? hasOwnCopy : isKept(before)) ? [] : before;
    });

    // A new mount may be an earlier one under another name of its service, or at another target.
    if (plan.mounts.every((mount) => this.#mounts.has(keyOf(mount)))) return left;
    for (const before of this.#mounts.values()) {
      if (!this.#isUnmounted(before) || isKept(before)) continue;
      if (await this.#mayContinue(plan, before)) left.push(before);
    }
    return left;
  }

  /** Tells whether a path is that of an earlier mount, or has appeared while that one has vanished. */
  async #mayContinue(plan: BindPlan, before: LeftMount): Promise<boolean> {
    const { service, volume } = before;
    const shown = this.#options.volumeOrigins?.get(volume ?? "")?.shown ?? this.#statedPath(before);
    if (shown === undefined) {
      const configs = this.#application.deployed.get(service)?.configs ?? [];
      const isUploaded = configs.some((name) => isUploadOf(plan.shown, name));
      return volume === undefined && plan.services.includes(service) && isUploaded;
    }
    if (shown === plan.shown) return true;
    const exists = this.#paths.some(({ source, facts }) => source === plan.source && facts);
    return plan.earlier === "new" && plan.isWritable && exists && this.#isGone(shown);
  }

  #add(mount: LeftMount): void {
    const { volume } = mount;
    const { existingVolumes, linkedVolumes } = this.#options;
    const isCopy =
      volume === undefined ||
      (volume.startsWith(bindVolumePrefix(this.#application.name)) &&
        existingVolumes?.has(volume) &&
        !linkedVolumes?.has(volume));
    if (isCopy) this.#mounts.set(keyOf(mount), mount);
  }

  #at({ uses }: LocalPath): LeftMount[] {
    const places = uses.map(({ service, mount }) => ({ service, target: absolute(mount.target) }));
    return places.flatMap((place) => this.#mounts.get(keyOf(place)) ?? []);
  }

  #isPinned(volume: string): boolean {
    return !isSharedUploadVolume(this.#application.name, volume);
  }

  /** Returns the local path that a pinned copy belongs to, if a record or its name tells. */
  #pathOf(mount: LeftMount, copies: ReadonlyMap<string, string>): string | undefined {
    const recorded = [...copies].find(([, volume]) => volume === mount.volume)?.[0];
    const label = mount.volume?.slice(bindVolumePrefix(this.#application.name).length) ?? "";
    // A label that ends in a hash or a suffix stands for a path that it does not spell.
    const spelled = /(?:-[0-9a-f]{6}|\.(?:v|at)[0-9a-f]+|\.outer)$/.test(label)
      ? undefined
      : `./${label}`;
    return recorded ?? this.#statedPath(mount) ?? spelled;
  }

  #statedPath(place: Place): string | undefined {
    const isAt = ({ service, target }: Partial<Place>): boolean =>
      service === place.service && target === place.target;
    return this.#options.knownPaths?.mounts.find(isAt)?.shown;
  }

  /** Tells whether a path is neither mounted nor there. Only the caller knows where `~` is. */
  async #isGone(shown: string): Promise<boolean> {
    const isMounted = this.#paths.some((path) => `${path.shown}/`.startsWith(`${shown}/`));
    if (isMounted || shown.startsWith("~")) return false;
    const path = resolve(this.#application.directory, shown);
    return (await this.#options.files.inspect(path)) === undefined;
  }

  #isUnmounted({ service, target }: Place): boolean {
    const { services, isPartial } = this.#application;
    const mounts = services.get(service)?.mounts;
    return mounts?.every((mount) => absolute(mount.target) !== target) ?? !isPartial;
  }
}

function keyOf({ service, target }: Place): string {
  return `${service}:${target}`;
}

/** Tells whether the containers of a path see all that an earlier mount has shown. */
function hasData(plan: BindPlan, { volume, subpath = "" }: LeftMount): boolean {
  const hasVolume = plan.action === "pin" || plan.isShared;
  if (!hasVolume || plan.volume !== volume || plan.mounts.length === 0) return false;
  return !plan.subpath || `${subpath}/`.startsWith(`${plan.subpath}/`);
}
