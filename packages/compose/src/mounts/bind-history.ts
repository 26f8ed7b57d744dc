/** Finds the treatment that a local path has already: the stored one, or else one that is imported. */
import { isUploadOf } from "@flotilla/internal/node";
import type { BindVolumes } from "./bind-volumes.js";
import type { EarlierMounts } from "./earlier-mounts.js";
import type { Application } from "./inputs.js";
import type { LocalPath } from "./local-paths.js";
import type { KnownOverride, KnownPaths } from "./types.js";

/** A path's treatment before this conversion. */
export type EarlierTreatment =
  | { readonly type: "new" | "host" }
  /** It is pinned or in place. The volume tells which, because a move changes that. */
  | { readonly type: "volume" }
  | { readonly type: "upload"; readonly isWritable: boolean }
  | { readonly type: "override"; readonly override: KnownOverride };

/** Returns the path under which an upload is stored so that no override of 0.5.0 replaces it. */
export function withoutOverride(shown: string): string {
  return `${shown}/upload`;
}

/** The earlier treatments of a project's local paths. */
export class BindHistory {
  readonly #known: KnownPaths | undefined;
  readonly #volumes: BindVolumes;
  readonly #earlier: EarlierMounts;
  /** The names of the config files of all services, also of those that are down. */
  readonly #configs: readonly string[];

  constructor(
    known: KnownPaths | undefined,
    volumes: BindVolumes,
    earlier: EarlierMounts,
    { deployed }: Application,
  ) {
    this.#earlier = earlier;
    this.#known = known;
    this.#volumes = volumes;
    const ofUnits = [...deployed.values()].flatMap(({ configs }) => configs);
    this.#configs = [...ofUnits, ...(known?.configs ?? [])];
  }

  /** Returns the treatment that a path keeps unless a setting changes it. */
  treatmentOf(path: LocalPath): EarlierTreatment {
    const override = this.overrideOf(path);
    if (override !== undefined && !this.#mountsOwnVolume(path))
      return { type: "override", override };
    return this.#stored(path) ?? this.#imported(path);
  }

  /** Returns a path's override, if a service still names the upload that it replaces. */
  overrideOf(path: LocalPath): KnownOverride | undefined {
    if (!this.#isUploaded(path.shown)) return undefined;
    const overrides = this.recordedOverrides(path);
    return overrides.find(({ isInEffect }) => !isInEffect) ?? overrides[0];
  }

  /** Lists the overrides that would replace an upload of a path. */
  recordedOverrides({ shown }: LocalPath): KnownOverride[] {
    return (this.#known?.overrides ?? []).filter(({ storedAs }) => isUploadOf(shown, storedAs));
  }

  #stored({ shown, source }: LocalPath): EarlierTreatment | undefined {
    const mounts = (this.#known?.mounts ?? []).filter((mount) => mount.shown === shown);
    // After an `up` of some services, the others may still have an upload.
    const mount = mounts.find(({ treatment }) => treatment !== "upload") ?? mounts[0];
    switch (mount?.treatment) {
      case undefined:
        return undefined;
      case "upload":
        return { type: "upload", isWritable: mounts.some(({ readOnly }) => !readOnly) };
      case "host":
        // From another directory, it would be another path of the machine.
        return mount.source === source ? { type: "host" } : undefined;
      default:
        return { type: "volume" };
    }
  }

  /** Infers a treatment from deployed units and generated names. Releases up to 0.5.0 stored none. */
  #imported(path: LocalPath): EarlierTreatment {
    if (this.#mountsOwnVolume(path)) return { type: "volume" };

    const { shown, fromProject, uses } = path;
    const mounts = uses.flatMap((use) => this.#volumes.deployedAt(use) ?? []);
    const sharedPrefix = `${this.#volumes.nameOf(shown)}.v`;
    const isShared = mounts.some(({ source }) => source.startsWith(sharedPrefix));
    // The first converter named every upload by the way to it from the project directory.
    const names = [shown, fromProject, withoutOverride(shown)];
    // Without any record, a deployed upload at each of its targets counts too, whatever that is named.
    const hasRecords = Boolean(this.#known?.mounts.length || this.#known?.overrides.length);
    const isAtTargets = !hasRecords && uses.every((use) => this.#volumes.isUploaded(use));
    if (isShared || isAtTargets || names.some((name) => this.#isUploaded(name))) {
      return { type: "upload", isWritable: mounts.some(({ readOnly }) => !readOnly) };
    }
    if (this.#volumes.own(path) !== undefined) return { type: "volume" };
    // The containers' copies belong to the mounts, so they follow a renamed path.
    return this.#earlier.continuesUpload(path)
      ? { type: "upload", isWritable: true }
      : { type: "new" };
  }

  #mountsOwnVolume(path: LocalPath): boolean {
    const own = this.#volumes.own(path);
    return (
      own !== undefined && path.uses.some((use) => this.#volumes.deployedAt(use)?.source === own)
    );
  }

  #isUploaded(shown: string): boolean {
    return this.#configs.some((name) => isUploadOf(shown, name));
  }
}
