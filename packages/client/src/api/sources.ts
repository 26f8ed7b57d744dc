// The files that a project was deployed from. The cluster stores them, and never interprets them.

/** The limits of one source. `bytes` counts the contents and the paths of its files. */
export const SOURCE_LIMITS = { bytes: 524_288, files: 1_000 } as const;

/** Says where and how a project was loaded. Paths are absolute ones of the client, with slashes. */
export interface SourceInfo {
  /** The project directory. */
  readonly directory: string;
  /** The top-level Compose files, in merge order. `-` stands for standard input. */
  readonly composeFiles: readonly string[];
  /** The Compose files need not be named, because a search of the project directory finds them. */
  readonly hasDefaultFiles?: boolean;
  /** The files that were read instead of `.env`. */
  readonly envFiles: readonly string[];
  /** The profiles that were active. */
  readonly profiles: readonly string[];
  /** The profiles of a command that names none: `COMPOSE_PROFILES` of the env files. */
  readonly defaultProfiles: readonly string[];
}

/** A Compose file, an env file, or the file of a secret or config. */
export interface SourceFile {
  /** An absolute path of the client with slashes, or `-` for standard input. */
  readonly path: string;
  /** The permission bits. */
  readonly mode: number;
  /** The bytes, in base64. Absent if the file did not fit within the limit. */
  readonly content?: string;
}

/** The source of a revision. Its files are as confidential as secrets. */
export interface ProjectSource extends SourceInfo {
  readonly files: readonly SourceFile[];
}

/** Selects a source. */
export interface SourceQuery {
  /** Default: the source of the project's present state, even if it is down. */
  readonly revision?: number;
}
