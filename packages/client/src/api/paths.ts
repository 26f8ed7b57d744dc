/**
 * How containers get a local path of a Compose file. An `upload` is sent by each `up`, `pin` is a copy in a
 * volume, `in-place` is the path itself on the machine that has it, and `host` is that path of any machine.
 */
export type PathTreatment = "upload" | "pin" | "in-place" | "host";

/** A local path of a Compose file, and its treatment. */
export interface TreatedPath {
  /** The absolute path on the computer where `up` has run. */
  readonly source: string;
  /** The path relative to the project directory or to `~`, such as `./data`. It identifies the path. */
  readonly shown: string;
  readonly treatment: PathTreatment;
}

/** One service's mount of a local path. */
export interface PathMount extends TreatedPath {
  readonly service: string;
  /** The absolute path in the container. */
  readonly target: string;
  readonly readOnly: boolean;
}

/** A path that its machine mounts in place of an upload. */
export interface LocalMount {
  readonly service: string;
  readonly source: string;
  readonly target: string;
  readonly readOnly: boolean;
  /** The first config file of the path's last upload. */
  readonly storedAs: string;
}

/** A path that 0.5.0 has uploaded, and that one machine mounts in place of the upload. */
export interface PathOverride extends LocalMount {
  /** The machine's ID. */
  readonly machine: string;
}

/** A path in place that was edited or replaced after a running container had mounted it. */
export interface PathEdit {
  readonly service: string;
  /** The absolute path on the container's machine. */
  readonly source: string;
  /** The absolute path in the container. */
  readonly target: string;
  /** The path is another file or directory now, so the container still has the earlier one. */
  readonly isReplaced: boolean;
}

/** The cluster's knowledge of a project's local paths. */
export interface ProjectPaths {
  /** The stored treatments. A mount that 0.5.0 or an earlier release has deployed has none. */
  readonly mounts: readonly PathMount[];
  /** The generated secrets and config files of its declared services, as `KIND:NAME`. */
  readonly storedFiles: readonly string[];
  readonly overrides: readonly PathOverride[];
  /** A machine that does not respond reports none. */
  readonly edits: readonly PathEdit[];
}
