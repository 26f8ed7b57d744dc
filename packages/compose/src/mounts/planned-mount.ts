import type { MountProblem } from "./diagnostics.js";
import type { RequestedMount } from "./inputs.js";
import type { StoredFile, UploadMount } from "./types.js";

/** One mount of a service, and the form in which its containers get it. */
export interface PlannedMount extends Pick<RequestedMount, "source" | "target" | "readOnly"> {
  /** The position of the requested mount. For an overlay, it is that of the enclosing directory. */
  readonly index: number;
  /** It puts a path's own volume in its place in an enclosing directory. */
  readonly isOverlay: boolean;
  /** Undefined if it is no mount of a path, or if it is refused. */
  readonly form: MountForm | undefined;
  /** The config files that the cluster must get first. */
  readonly files: readonly StoredFile[];
  /** Present if the path was read for an upload. */
  readonly upload?: UploadMount | undefined;
  readonly problems: readonly MountProblem[];
}

/** The ways in which a container can get a path. */
export type MountForm = VolumeForm | FileForm | ArchiveForm | HostForm;

/** A path that is pinned, used in place, or uploaded once for several services. */
export interface VolumeForm {
  readonly type: "volume";
  readonly volume: string;
  readonly subpath: string | undefined;
  /** An empty volume is not filled from the image. */
  readonly nocopy: boolean;
}

/** An upload that is one config file. */
export interface FileForm {
  readonly type: "file";
  readonly name: string;
  readonly uid?: string | undefined;
  readonly gid?: string | undefined;
  /** In octal. */
  readonly mode?: string | undefined;
}

/** An upload that each container unpacks before it starts. */
export interface ArchiveForm {
  readonly type: "archive";
  /** The names of the config files that have the archive. */
  readonly parts: readonly string[];
  /** Tells a service's archives apart. */
  readonly number: number;
  /** The machine keeps a container's writes through restarts. */
  readonly keepsWrites: boolean;
}

/** A path of the machine that runs the container. */
export interface HostForm {
  readonly type: "host";
  readonly path: string;
  /** A missing path is made a directory. */
  readonly isCreated: boolean;
}
