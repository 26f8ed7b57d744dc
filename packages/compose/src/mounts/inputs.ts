import type { DeployedMounts } from "./deployed-mounts.js";
import type { BindPlan, KnownPaths, LeftMount, LocalFiles } from "./types.js";

/** Containers that are deployed together, such as a Compose project or a folder of units. */
export interface Application {
  /** Starts the names of its volumes and uploads. */
  readonly name: string;
  /** The absolute path against which its relative paths were resolved. */
  readonly directory: string;
  readonly services: ReadonlyMap<string, MountingService>;
  /** The user's choices of treatments. */
  readonly settings: readonly PathSetting[];
  /** Names the settings in the reason for a treatment. */
  readonly settingsKey: string;
  /** It has further services, which are not deployed now. */
  readonly isPartial?: boolean;
  /** The mounts of all its services, if it is partial and they are known. Any of them may write to a path. */
  readonly allMounts?: MountsByService | undefined;
  /** The services that the cluster has, by name. */
  readonly deployed: ReadonlyMap<string, DeployedMounts>;
}

/** Containers that have the same mounts. */
export interface MountingService {
  readonly mounts: readonly RequestedMount[];
  /** Its containers cannot all be on one machine, so it can have no volume. */
  readonly needsSeveralMachines: boolean;
  /** It has several containers, or may get them. */
  readonly isScaled: boolean;
  /** The directory from which its image is built. */
  readonly buildContext?: string | undefined;
}

/** The mounts of services, by service. */
export type MountsByService = ReadonlyMap<string, Pick<MountingService, "mounts">>;

/** A mount as the user has written it. */
export interface RequestedMount {
  /** The absolute path. A volume or a tmpfs has none, and only hides a part of an enclosing mount. */
  readonly source: string | undefined;
  readonly target: string;
  readonly readOnly: boolean;
  /** The source was not written as an absolute path. */
  readonly isRelative: boolean;
  /** The source as written, if it starts with `~`. */
  readonly homePath?: string | undefined;
  /** A missing source becomes an empty directory. */
  readonly mayCreate: boolean;
  /** An empty source is filled from the image, like a volume. */
  readonly isPopulated?: boolean;
}

/** The user's choice of a treatment for a path. */
export interface PathSetting {
  /** The absolute path. */
  readonly source: string;
  /** The value as written. The planner checks it. */
  readonly treatment: unknown;
}

/** The local path that a volume stands for, and its mounts at the last deployment. */
export interface VolumeOrigin {
  readonly shown: string;
  readonly mounts: readonly Omit<LeftMount, "volume">[];
}

/** The local files, and the cluster's state that decides how they are mounted. */
export interface MountOptions {
  readonly files: LocalFiles;
  /**
   * Returns a suffix for the name of a stored value, so that a changed value changes its units. Use
   * a keyed hash: names are not secret. Without it, names have no suffix.
   */
  readonly fingerprint?: ((value: Uint8Array) => string) | undefined;
  /**
   * The cluster's volumes. A bind mount that already has one stays pinned. If it has one for each of several
   * checkouts, and no deployed service mounts any, the last one counts.
   */
  readonly existingVolumes?: ReadonlySet<string> | undefined;
  /** The volumes among them that are a machine's own path. */
  readonly linkedVolumes?: ReadonlySet<string> | undefined;
  /** The machine of the cluster that has the local files, if there is one. */
  readonly localMachine?:
    | {
        readonly id: string;
        readonly canRun: (service: string) => boolean;
        /** Tells whether no other machine can run a service. All of its new paths are then in place. */
        readonly isOnlyChoice?: (service: string) => boolean;
        /** The paths of its linked volumes, by volume. */
        readonly links?: ReadonlyMap<string, string>;
      }
    | undefined;
  /** The treatments that local paths have already. Without one, it is inferred from `deployed`. */
  readonly knownPaths?: KnownPaths | undefined;
  /** The origins of existing volumes, by volume. A path keeps its volume even if that has another one's name. */
  readonly volumeOrigins?: ReadonlyMap<string, VolumeOrigin> | undefined;
  /** The existing volumes that a copy of a project is about to get from its source. */
  readonly copiedVolumes?: ReadonlySet<string> | undefined;
  /** The treatment of local paths from an earlier conversion, which a variant of the project keeps. */
  readonly binds?: readonly BindPlan[] | undefined;
  /** Tells whether a service is recreated anyway, so that it need not keep an older unit's text. */
  readonly recreates?: ((service: string) => boolean) | undefined;
}
