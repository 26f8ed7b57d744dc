// Reads the messages in which restic reports damage. It has no JSON form of them before 0.17.

/** The damage that `restic check` has found. All values are IDs, which old versions abbreviate. */
export interface Damage {
  /** Pack files whose content has changed. Only a check that reads the data finds them. */
  readonly corruptPacks: readonly string[];
  readonly truncatedPacks: readonly string[];
  /** Pack files that the index names, and the storage lacks. */
  readonly lostPacks: readonly string[];
  /** Blobs that a snapshot refers to, and the index lacks. A repair of the packs leaves these. */
  readonly lostBlobs: readonly string[];
  readonly lostTrees: readonly string[];
}

/** A file or directory that `restic restore` could not read. */
export interface Failure {
  /** Its path in the snapshot, with one character for each byte. */
  readonly path: string;
  /**
   * `blob`: its data has arrived, and is wrong. `pack`: a pack is missing or short, which an outage can
   * resemble. `link`: it is a hard link to a file that is missing.
   */
  readonly kind: "blob" | "pack" | "link";
}

const BAD_BLOB = [
  /(decrypting blob (\S+ ){1,4}failed: )?ciphertext verification failed/,
  /decompressing blob (\S+ ){1,4}failed: [^\n]*/,
  /read blob (\S+ ){1,3}\w+: wrong data returned, hash is \w+/,
  /blob \S+ returned invalid hash/,
  /id \S+ not found in repository/,
]
  .map(({ source }) => source)
  .join("|");
const BAD_PACK =
  /(StreamPack|ReadFull\(<data\/\w+>\)): [^\n]*(\bEOF|too short|no such file or directory|(not|n't) exist|NoSuchKey|BlobNotFound|not found|[Nn]ot [Ss]atisfiable|range)[^\n]*/
    .source;

/** Names may have colons and line breaks, so only a known cause at the end shows where a path ends. */
const errorWith = (cause: string): RegExp =>
  new RegExp(`^ignoring error for (/.*?): (?:${cause})\n*$`, "s");
const CAUSES = [
  { kind: "blob", pattern: errorWith(BAD_BLOB) },
  { kind: "pack", pattern: errorWith(BAD_PACK) },
  { kind: "link", pattern: errorWith("(CreateHardlink: )?link /.*: no such file or directory") },
] as const;
const MESSAGE_START = /^(?=ignoring error for \/|(?:Load|Stat|List)\(|Fatal: |Warning: )/m;
/** Before 0.17, restic tries a download this many times more, and does not say when it gives up. */
const RETRIES = 10;

/** Returns the damage in the error output of `restic check`. */
export function damageIn(output: string): Damage {
  const idsOf = (pattern: RegExp): string[] => [
    ...new Set([...output.matchAll(pattern)].map(([, id = ""]) => id)),
  ];
  // If restic cannot list the packs, it reports each as missing.
  const isListed = !/^List\(/m.test(output);
  const truncatedPacks = idsOf(/^pack (\w+): unexpected file size/gm);
  const corrupt = idsOf(
    /^(?:Pack ID does not match, want|pack(?= \w+ contains \d+ errors: .*(?:verification failed|unexpected pack id|does not match))) (\w+)/gm,
  );
  return {
    corruptPacks: corrupt.filter((id) => !truncatedPacks.includes(id)),
    truncatedPacks,
    lostPacks: isListed ? idsOf(/^pack (\w+): does not exist$/gm) : [],
    lostBlobs: idsOf(/ blob (\w+) not found in index$/gm),
    lostTrees: idsOf(/ id (\w+) not found in repository$/gm),
  };
}

/**
 * Returns the paths that a failed `restic restore` could not read. Returns undefined unless restic has run to its
 * end, and each error that it has counted is among them or follows from one. All other files are then whole,
 * because restic checks the hash of each blob that it writes.
 */
export function failuresIn(output: string): Failure[] | undefined {
  const messages = output.split(MESSAGE_START);
  const errors = messages.filter((message) => message.startsWith("ignoring error for /"));
  const count = /^Fatal: There were (\d+) errors/.exec(messages.at(-1) ?? "")?.[1];
  if (Number(count) !== errors.length) return undefined;

  const failures = new Map<string, Failure>();
  for (const error of errors) {
    const failure = failureOf(error);
    if (failure === undefined) {
      if (!isAboutAbsentFile(error, failures)) return undefined;
    } else if (failures.get(failure.path)?.kind !== "blob") failures.set(failure.path, failure);
  }
  const all = [...failures.values()];
  return all.some(({ kind }) => kind !== "link") ? all : undefined;
}

function failureOf(error: string): Failure | undefined {
  for (const { kind, pattern } of CAUSES) {
    const path = pattern.exec(error)?.[1];
    if (path !== undefined) return { path, kind };
  }
  return undefined;
}

/** Tells whether restic has failed to set the attributes of a file of which it could write nothing. */
function isAboutAbsentFile(error: string, failures: ReadonlyMap<string, Failure>): boolean {
  if (!/: no such file or directory\n*$/.test(error)) return false;
  const text = error.slice("ignoring error for ".length);
  return [...text.matchAll(/: /g)].some(({ index }) => failures.has(text.slice(0, index)));
}

/** Returns the beginnings of the IDs of the packs that restic has given up downloading. */
export function abandonedPacksIn(output: string): string[] {
  const retries = new Map<string, number>();
  const attempts = output.matchAll(/^Load\(<data\/(\w+)>.*?\) (failed|returned error)/gm);
  for (const [, pack = "", outcome] of attempts) {
    retries.set(pack, (retries.get(pack) ?? 0) + (outcome === "failed" ? RETRIES : 1));
  }
  return [...retries].flatMap(([pack, count]) => (count >= RETRIES ? pack : []));
}

/** Tells whether restic has stopped at a blob that the index lacks. A restore then names no file. */
export function hasUnknownBlob(output: string): boolean {
  return /^(Fatal: )?Unknown blob \w+$/m.test(output);
}

/** Tells whether restic has received a blob that is wrong, or has found none in the index. */
export function hasBadBlob(output: string): boolean {
  return new RegExp(BAD_BLOB).test(output);
}
