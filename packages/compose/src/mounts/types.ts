// The planner's types that `@flotilla/compose/convert` exports.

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

/** A cluster's records of a project's local paths. */
export interface KnownPaths {
  readonly mounts: readonly (Pick<BindPlan, "source" | "shown" | "treatment"> & {
    readonly readOnly: boolean;
    readonly service?: string;
    readonly target?: string;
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

/** A mount of a local path that is uploaded. */
export interface UploadMount {
  readonly source: string;
  readonly target: string;
  readonly readOnly: boolean;
  /** The name of the first config file that has its content. */
  readonly storedAs: string;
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
  /** The earlier mounts that its own replace, and whose data no container gets any more. */
  readonly leaves?: readonly LeftMount[];
}

/** An earlier mount of a pinned copy, a shared upload or a writable upload. */
export interface LeftMount {
  readonly service: string;
  readonly target: string;
  readonly readOnly: boolean;
  /** Absent for an upload of which each container has its own copy. */
  readonly volume?: string;
  readonly subpath?: string | undefined;
}

/** A path of the machines, with the paths below it, and the services that mount one of them. */
export interface HostPath {
  readonly path: string;
  readonly services: readonly string[];
  /** Some service mounts it writable. */
  readonly isWritable: boolean;
}
