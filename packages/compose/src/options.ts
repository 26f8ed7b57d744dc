/** Options of `loadProject`. Relative paths are resolved against `cwd`. */
export interface LoadOptions {
  /** The directory in which the search for a Compose file starts. */
  readonly cwd: string;
  /** Variables for interpolation and the `COMPOSE_*` settings, usually `process.env`. */
  readonly environment?: Readonly<Record<string, string | undefined>> | undefined;
  /** Compose files in merge order (`-f`). `-` stands for `stdin`. */
  readonly files?: readonly string[] | undefined;
  /**
   * Compose files to merge last, whether the others are named or found. They add no service: an entry
   * for one that the other files lack is ignored.
   */
  readonly overrideFiles?: readonly string[] | undefined;
  /** The project name (`-p`). */
  readonly name?: string | undefined;
  /** Profiles to enable (`--profile`). `*` enables all. */
  readonly profiles?: readonly string[] | undefined;
  /** Files to read instead of `.env` (`--env-file`). */
  readonly envFiles?: readonly string[] | undefined;
  /** The base of relative paths in the files. Defaults to the first file's directory. */
  readonly projectDirectory?: string | undefined;
  /** Selects these services and their dependencies, and enables their profiles. */
  readonly services?: readonly string[] | undefined;
  /** The content of the file `-`. */
  readonly stdin?: AsyncIterable<Uint8Array | string> | undefined;
}
