import type { SourceLocation } from "../errors.js";
import type { KeyPath, Project } from "../model/project.js";
import type { Mapping } from "../model/values.js";

/** The facts about a local path that decide how it is mounted. */
export interface PathFacts {
  readonly kind: "file" | "directory" | "other";
  /** The size of a file, in bytes. */
  readonly size: number;
  readonly executable: boolean;
  /** The names in a directory. Undefined if it cannot be listed. */
  readonly entries?: readonly string[] | undefined;
  /** The owner and permission bits that containers should see. */
  readonly attributes?: { readonly uid: number; readonly gid: number; readonly mode: number };
}

/** The converter's only access to the machine that has the Compose file. Paths are absolute. */
export interface LocalFiles {
  /** Follows symbolic links. Resolves to undefined if the path does not exist. */
  inspect(path: string): Promise<PathFacts | undefined>;
  read(path: string): Promise<Uint8Array>;
  /**
   * Returns a gzipped tar that has the file or directory as its entry `content`. Equal content must
   * give equal bytes. `skip` lists directories, relative to `path`, to pack as empty. Resolves to
   * undefined if the archive would exceed `bytesMax`.
   */
  pack(path: string, skip: readonly string[], bytesMax: number): Promise<Uint8Array | undefined>;
  /**
   * Like `pack`, but keeps owners and modes, and with `times` also modification times. A missing path
   * is packed as an empty directory. Without this method, uploads belong to root.
   */
  archive?(
    path: string,
    content: BindContent & { readonly times: boolean },
    bytesMax: number,
  ): Promise<Uint8Array | undefined>;
  /** Resolves the symbolic links in the part of a path that exists. */
  resolve?(path: string): Promise<string>;
}

/** The differences between a local directory and its copy. Paths are relative to the directory. */
export interface BindContent {
  /** Other mounts provide these, so they are copied as empty. */
  readonly skip: readonly string[];
  /** Directories that the copy must have, even if the original lacks them. */
  readonly create: readonly string[];
}

/** Options of `convertProject`. */
export interface ConvertOptions {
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
  /** The existing volumes that a copy of a project is about to get from its source. */
  readonly copiedVolumes?: ReadonlySet<string> | undefined;
  /** The project with all profiles. A service that is not selected may write to a mounted path. */
  readonly wholeProject?: Project | undefined;
  /** The treatment of local paths from an earlier conversion, which a variant of the project keeps. */
  readonly binds?: readonly BindPlan[] | undefined;
  /** The files of the project's deployed templates and global units, without pins, by unit name. */
  readonly deployed?: ReadonlyMap<string, string> | undefined;
  /** Tells whether a service is recreated anyway, so that it need not keep an older unit's text. */
  readonly recreates?: ((service: string) => boolean) | undefined;
  /**
   * The place of values from `env_file` and of interpolated values in `environment`: a `secret` of the
   * service, or the `unit` file (the default). `unsupported` is `unit` with a warning, for a cluster that
   * has older machines; a deployed service that has such a secret keeps it.
   */
  readonly privateVariables?: "secret" | "unit" | "unsupported" | undefined;
  /**
   * The place of a named volume's `x-flotilla.backup`: the `backups` of the `service`, or its `unit` file
   * (the default). A deployed unit that has the same settings keeps them. The method `freeze` and the
   * command `before` are always in `backups`, except that `unsupported` drops them with a warning.
   */
  readonly backupSettings?: "service" | "unit" | "unsupported" | undefined;
  /**
   * A subnet that no address needs is ignored with `unsupported`, for a cluster that has older machines,
   * and with `not-allowed`, for a limited credential.
   */
  readonly subnets?: "supported" | "unsupported" | "not-allowed" | undefined;
  /** By name: the restrictions that external networks have in the projects that define them. */
  readonly externalNetworks?: ReadonlyMap<string, NetworkRestrictions> | undefined;
}

/** The settings of a network that keep something closed. */
export interface NetworkRestrictions {
  /** Its containers cannot reach the outside, and publish no ports. */
  readonly internal?: boolean;
  /** It has `enable_ipv6`, so published ports stay closed over IPv6. */
  readonly ipv6?: boolean;
  /** Its containers cannot reach each other. */
  readonly isolated?: boolean;
  /** Its containers cannot connect to other hosts, but can publish ports. */
  readonly noOutbound?: boolean;
  /** The address of the published ports that name none. */
  readonly hostIp?: string;
}

/** A cluster's records of a project's local paths. */
export interface KnownPaths {
  readonly mounts: readonly (Pick<BindPlan, "source" | "shown" | "treatment"> & {
    readonly readOnly: boolean;
  })[];
  /** The names of the config files of its services, also of those that are down. */
  readonly configs: readonly string[];
  readonly overrides: readonly KnownOverride[];
}

/** A record of 0.5.0, by which one machine mounts a path in place of its upload. */
export interface KnownOverride extends UploadMount {
  readonly service: string;
  /** The machine's ID. */
  readonly machine: string;
  /** No container of the service is on another machine, where it would get the upload. */
  readonly isInEffect: boolean;
  /** The service gets new containers anyway, so a linked volume takes the override's place. */
  readonly isEnding?: boolean;
}

/** A project as units, and everything that the units need in the cluster. */
export interface Conversion {
  readonly project: string;
  /** Each service comes after those that it depends on. */
  readonly services: readonly ConvertedService[];
  readonly binds: readonly BindPlan[];
  /** The machines' own paths that may hold data. */
  readonly hostPaths: readonly HostPath[];
  /** The settings of checkpoints. */
  readonly checkpoints: {
    /** How many to keep, if they are automatic. */
    readonly keep?: number;
    /** The volumes and host paths with `checkpoint: false`. */
    readonly exclude: readonly string[];
    /** Those with `checkpoint: true`, if there are any. They are kept even if other projects write to them. */
    readonly include?: readonly string[];
  };
  readonly notices: readonly Notice[];
  /** Returns the Compose key behind a line, such as `Network=host`, of a service's units. */
  readonly keyOf: (service: string, line: string) => KeyPath | undefined;
  /**
   * Returns the unit file of a one-off container with a service's definition. It needs the same stored
   * files and volumes as the service, but is none of its replicas. The service must not be in a pod.
   */
  readonly oneOffUnit: (service: string, options: OneOffOptions) => Promise<string>;
}

/** The settings of a one-off container that a service's definition cannot express. */
export type OneOffOptions = (ComposeRunOptions | DockerRunOptions) & {
  /** Further mounts of volumes and of the machine's paths, as `SOURCE:TARGET[:OPTIONS]`. */
  readonly volumes: readonly string[];
  /** The ID of the machine that must run it. */
  readonly machine: string | undefined;
  /** It writes to copies of local paths, which only its own command copies back. */
  readonly hasCopies: boolean;
};

/** A container of `compose run`. */
export interface ComposeRunOptions {
  readonly command: "compose";
  /** Other containers reach it under the service's names. */
  readonly useAliases: boolean;
}

/** A container of `docker run`. It has the name of the service. */
export interface DockerRunOptions {
  readonly command: "docker";
  /** The user has chosen the name, so other containers can resolve it. */
  readonly isNamed: boolean;
  /** The command waits for its end. */
  readonly isAttached: boolean;
  /** It is removed when it stops. */
  readonly remove: boolean;
  /** Each is `CONTAINER[:ALIAS]`. */
  readonly links: readonly string[];
  /** Its access to Docker's socket. */
  readonly dockerApi: string | undefined;
}

/** The settings in a service's unit file that clients act on. A pod's apply to all of its services. */
export interface ServiceFacts {
  /** Whether it stays on its first machine. Undefined if the file does not say. */
  readonly sticky: boolean | undefined;
  /** The ID of the machine on which it should first run. */
  readonly home: string | undefined;
  /** It selects machines by name or ID. */
  readonly namesMachine: boolean;
  /** It selects machines in any way, also by metadata or capabilities. */
  readonly hasConstraints: boolean;
  /** False for the network modes `host` and `none`. */
  readonly needsNetwork: boolean;
  readonly mountsDockerSocket: boolean;
  /** The volumes for which it asks for a standby. */
  readonly standbyVolumes: readonly string[];
  /** The absolute paths of its mounts in the container, except secrets and config files. */
  readonly mountTargets: readonly string[];
}

/** One service as a unit file. */
export interface ConvertedService {
  readonly service: string;
  /** `shop-web@.container`, or `shop-web.container` for a global service. */
  readonly file: string;
  /** The cluster's name for `file`. */
  readonly unit: string;
  readonly content: string;
  /** The settings in `content`, as fields. */
  readonly facts: ServiceFacts;
  /** The units that must run: the template's instances, or the global unit. */
  readonly instances: readonly string[];
  /** The bounds of `x-flotilla.autoscale`. `instances` is then only the initial count. */
  readonly autoscale?: { readonly min: number; readonly max: number };
  /** The timer of `x-flotilla.schedule`. It starts the job, which `up` only submits. */
  readonly timer?: ConvertedTimer;
  /** A job runs to completion once. */
  readonly mode: "replicated" | "global" | "job";
  readonly image: ImagePlan;
  readonly dependencies: readonly ServiceDependency[];
  readonly update: UpdatePolicy;
  /** True if each replica needs its own machine, such as for a fixed host port. */
  readonly onePerMachine: boolean;
  /** The secrets and config files to store before the unit is submitted. */
  readonly files: readonly StoredFile[];
  /** The mounts of local paths whose content travels in `files`. Absent if there are none. */
  readonly uploads?: readonly UploadMount[];
  /** The secrets, config files and volumes that must exist already. */
  readonly externals: readonly External[];
  /** The named volumes that belong to the project. */
  readonly volumes: readonly string[];
  /** The backup settings of its mounts that its unit file does not have. */
  readonly backups?: readonly BackupSetting[];
  /** Present if the service shares a network through `network_mode`. Only the pod is submitted then. */
  readonly pod?: ConvertedPod;
}

/** A mount of a local path that is uploaded. */
export interface UploadMount {
  readonly source: string;
  readonly target: string;
  readonly readOnly: boolean;
  /** The name of the first config file that has its content. */
  readonly storedAs: string;
}

/** How the data of one mount is backed up. */
export interface BackupSetting {
  /** The mount's absolute path in the container. */
  readonly target: string;
  readonly method?: "none" | "freeze" | "stop" | "dump" | "live";
  /** The command line of the method `dump`. */
  readonly command?: string;
  /** A calendar expression that replaces the cluster's schedule. */
  readonly schedule?: string;
  /** A command line that the container runs before its data is captured. */
  readonly before?: string;
}

/** A timer unit. */
export interface ConvertedTimer {
  /** `shop-backup.timer`. */
  readonly unit: string;
  readonly content: string;
}

/** The pod of the services that share one service's network. */
export interface ConvertedPod {
  /** The service that owns the network. */
  readonly service: string;
  /** `shop-web@.pod`. */
  readonly file: string;
  /** The cluster's name for `file`. */
  readonly unit: string;
  /** The pod's own file, without its containers. */
  readonly content: string;
  readonly instances: readonly string[];
}

/** The source of a service's image. */
export interface ImagePlan {
  readonly reference: string;
  /** `pull_policy`, reduced to when `up` fetches or builds the image. */
  readonly policy: "missing" | "always" | "never" | "build";
  readonly platform?: string | undefined;
  readonly build?: BuildPlan | undefined;
}

/** The arguments of an image build. */
export interface BuildPlan {
  readonly context: string;
  /** An absolute path, or the text itself. */
  readonly dockerfile: string | { readonly content: string };
  readonly tags: readonly string[];
  readonly args: Mapping;
  readonly labels: Mapping;
  readonly target?: string | undefined;
  readonly network?: "host" | "private" | "none" | undefined;
  /** `additional_contexts`: absolute directories or `docker-image://REFERENCE`, by name. */
  readonly contexts?: Mapping;
  /** The builds of the services that `contexts` name. They come first. */
  readonly prerequisites?: readonly BuildPlan[];
  readonly noCache: boolean;
  readonly pull: boolean;
  readonly secrets: Mapping<Uint8Array>;
}

/** An entry of `depends_on`. */
export interface ServiceDependency {
  readonly service: string;
  readonly state: "started" | "healthy" | "completed";
  readonly required: boolean;
  /** Restart the dependant after `up` has updated the dependency. */
  readonly restart: boolean;
}

/** The settings of a service's rolling updates. Times are milliseconds. */
export interface UpdatePolicy {
  readonly atOnce: number;
  readonly healthyMs: number;
  readonly deadlineMs: number;
  readonly revert: boolean;
  /** Run one more replica during the update. */
  readonly surge: boolean;
}

/** A secret or config file for the cluster's store. */
export interface StoredFile {
  readonly kind: "secret" | "config";
  readonly name: string;
  readonly value: Uint8Array;
  /** Its origin, for people: "secret db-password" or "./nginx.conf". */
  readonly origin: string;
  /** It holds a service's private variables. */
  readonly isEnvironment?: boolean;
}

/** An object with `external: true`. */
export interface External {
  readonly kind: "secret" | "config" | "volume";
  readonly name: string;
  readonly location: SourceLocation;
}

/** The treatment of a local path that services mount. */
export interface BindPlan {
  /** The absolute local path. */
  readonly source: string;
  /** The path relative to the project directory, or to `~` if it was written so. */
  readonly shown: string;
  /** `upload` copies it at each `up`, `pin` keeps it in a volume, `host` mounts the machine's path. */
  readonly action: "upload" | "pin" | "host";
  readonly reason: string;
  /** The result of `action` and `inPlace`, which the cluster stores. */
  readonly treatment: "upload" | "pin" | "in-place" | "host";
  /** The form in which the project has had the path so far. */
  readonly earlier: "new" | "upload" | "override" | "volume" | "host";
  /** Present if `earlier` is `override`. */
  readonly override?: KnownOverride | undefined;
  /** The path after which its upload is named, if that is not `shown`. */
  readonly storedPath?: string | undefined;
  /** Its mounts. Each target is absolute. */
  readonly mounts: readonly {
    readonly service: string;
    readonly target: string;
    readonly readOnly: boolean;
  }[];
  /** Its entry in `x-flotilla.binds`, if it has one. */
  readonly setting?: "upload" | "pin" | "host" | "in-place";
  readonly isFile: boolean;
  /** The volume of a pinned path. A file is its entry `content`. */
  readonly volume: string;
  /** The path has content that a new volume must start with. */
  readonly hasContent: boolean;
  readonly services: readonly string[];
  /** Some service mounts it writable. */
  readonly isWritable: boolean;
  /** Containers get the path itself, on the machine that has it: as its volume, or through an override. */
  readonly inPlace: boolean;
  /** It looks like files that the user edits, and not like a program's data. */
  readonly isConfiguration?: boolean;
  /** The path that a new linked volume must lead to. The default is `source`. */
  readonly linkTarget?: string | undefined;
  /** The linked volume of another checkout, if `volume` takes its place. */
  readonly replaces?: string | undefined;
  /** An upload that services share through `volume`. Each version of it has its own volume. */
  readonly isShared: boolean;
  /** Present if `volume` belongs to an enclosing directory: the path's place in it. */
  readonly subpath?: string | undefined;
  /** The content of a new volume. */
  readonly content: BindContent;
}

/** A path of the machines, with the paths below it, and the services that mount one of them. */
export interface HostPath {
  readonly path: string;
  readonly services: readonly string[];
  /** Some service mounts it writable. */
  readonly isWritable: boolean;
}

/** A key that has no effect, or another effect than in Docker. */
export interface Notice {
  readonly kind: "ignored" | "warning";
  /** Such as `services.web.logging`. */
  readonly key: string;
  readonly message: string;
  readonly location: SourceLocation;
}
