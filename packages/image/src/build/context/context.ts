import { createReadStream } from "node:fs";
import { realpath, stat } from "node:fs/promises";
import { basename } from "node:path";
import { buffer } from "node:stream/consumers";
import { decodeText, messageOf } from "@flotilla/internal";
import { ImageError } from "../../errors.js";
import { toBytes } from "../../system/bytes.js";
import { errorCode } from "../../system/failures.js";
import { isDirectoryContext } from "../dockerfile/plan.js";
import { DOCKERFILE_BYTES_MAX } from "../dockerfile/statements.js";
import { readSmall } from "../files/content.js";
import { hostTree } from "../files/host-tree.js";
import { parseIgnoreFile, withoutIgnored } from "../files/ignore.js";
import { type Entry, ROOT, resolvePath, type Tree } from "../files/tree.js";

/** The directory in which a packed context carries its Dockerfile. Builds do not see it. */
export const PACKED_DOCKERFILE = "/.flotilla-dockerfile";
/** Holds a directory for each named context of a packed context. Builds do not see it. */
const PACKED_CONTEXTS = "/.flotilla-contexts";
/** In an upload of changes, lists the paths that are gone. Each ends with NUL. */
export const PACKED_REMOVALS: string = `${PACKED_CONTEXTS}/removed`;
const DEFAULT_NAMES = ["Dockerfile", "dockerfile", "Containerfile"];

/** The text of a Dockerfile, with its name for error messages. */
export interface Dockerfile {
  readonly name: string;
  readonly content: string;
}

/** The input of a build. */
export interface BuildContext {
  /** The files that `.dockerignore` leaves. Root owns them all. */
  readonly tree: Tree;
  readonly dockerfile: Dockerfile;
}

/** A context directory on this machine. */
export interface LocalContextOptions {
  readonly directory: string;
  /**
   * The path of the Dockerfile, relative to the working directory, or its text. It may be outside
   * the context. Default: `Dockerfile` or `Containerfile` in the context.
   */
  readonly dockerfile?: string | { readonly content: string } | undefined;
  /** Further contexts for `FROM` and `--from`, by name: a directory or `docker-image://REFERENCE`. */
  readonly contexts?: Readonly<Record<string, string>> | undefined;
}

/** Returns the directory of a named context inside a packed context. */
export function packedPathOf(name: string): string {
  return `${PACKED_CONTEXTS}/context-${encodeURIComponent(name)}`;
}

/** Opens the named contexts that are directories. Each has its own `.dockerignore`. */
export async function openNamedContexts(
  contexts: LocalContextOptions["contexts"] = {},
): Promise<Map<string, Tree>> {
  const trees = new Map<string, Tree>();
  for (const [name, value] of Object.entries(contexts)) {
    if (!isDirectoryContext(name, value)) continue;
    const files = await openDirectory(value);
    const rules = parseIgnoreFile(readText(files, ".dockerignore") ?? "", `${value}/.dockerignore`);
    trees.set(name, withoutOwners(withoutIgnored(files, rules)));
  }
  return trees;
}

function notText(message: string, hint: string): ImageError {
  return new ImageError("invalid-dockerfile", message, { hint });
}

/** Reads a text file of a tree, or returns undefined if there is none. */
export function readText(tree: Tree, path: string): string | undefined {
  const entry = tree.get(resolvePath(tree, toBytes(path)));
  if (entry?.type !== "file") return undefined;
  return decodeText(readSmall(entry, path, DOCKERFILE_BYTES_MAX), path, notText);
}

function isPlain({ uid, gid, inLayer, xattrs, inode }: Entry): boolean {
  return uid === 0 && gid === 0 && !inLayer && xattrs === undefined && inode === undefined;
}

/** Removes from a tree what belongs to the machine that it came from. */
export function withoutOwners(tree: Tree): Tree {
  const isHidden = (path: string) =>
    path.startsWith("/.") &&
    [PACKED_DOCKERFILE, PACKED_CONTEXTS].some((top) => `${path}/`.startsWith(`${top}/`));
  return {
    get(path) {
      const entry = isHidden(path) ? undefined : tree.get(path);
      if (entry === undefined || isPlain(entry)) return entry;
      return { ...entry, ...ROOT, inLayer: false, xattrs: undefined, inode: undefined };
    },
    list: (path) => (isHidden(path) ? [] : tree.list(path)),
  };
}

function noDockerfile(name: string | undefined): ImageError {
  return new ImageError("invalid-context", `the build context has no ${name ?? "Dockerfile"}`, {
    hint: "check the context directory, or name the Dockerfile with -f",
  });
}

/** `NAME.dockerignore` beside the Dockerfile takes precedence over the context's `.dockerignore`. */
function assemble(files: Tree, dockerfile: Dockerfile, own: string | undefined): BuildContext {
  const rules =
    own === undefined
      ? parseIgnoreFile(readText(files, ".dockerignore") ?? "", ".dockerignore")
      : parseIgnoreFile(own, `${dockerfile.name}.dockerignore`);
  return { tree: withoutOwners(withoutIgnored(files, rules)), dockerfile };
}

/** Finds the Dockerfile among the files, unless its text is given, and applies the ignore file. */
export function contextOf(files: Tree, dockerfile: string | Dockerfile | undefined): BuildContext {
  if (typeof dockerfile === "object") return assemble(files, dockerfile, undefined);
  for (const name of dockerfile === undefined ? DEFAULT_NAMES : [dockerfile]) {
    const content = readText(files, name);
    if (content === undefined) continue;
    return assemble(files, { name, content }, readText(files, `${name}.dockerignore`));
  }
  throw noDockerfile(dockerfile);
}

/** Opens a host directory as a tree. */
export async function openDirectory(directory: string): Promise<Tree> {
  try {
    const path = await realpath(directory);
    if ((await stat(path)).isDirectory()) return hostTree(path);
  } catch (cause) {
    if (errorCode(cause) !== "ENOENT") throw unreadable(cause);
  }
  throw new ImageError("invalid-context", `the build context ${directory} is not a directory`);
}

/** Converts a failure to read the context. */
export function unreadable(cause: unknown): ImageError {
  if (ImageError.is(cause)) return cause;
  return new ImageError("invalid-context", `cannot read the build context: ${messageOf(cause)}`, {
    cause,
    hint: errorCode(cause) === "EACCES" ? "exclude the file in .dockerignore" : undefined,
  });
}

async function readHostText(path: string): Promise<string | undefined> {
  const bytes = await buffer(createReadStream(path, { end: DOCKERFILE_BYTES_MAX })).catch(
    (cause: unknown) => {
      if (!["ENOENT", "ENOTDIR", "EISDIR"].includes(errorCode(cause)!)) throw unreadable(cause);
    },
  );
  if (!bytes) return undefined;
  if (bytes.length <= DOCKERFILE_BYTES_MAX) return decodeText(bytes, path, notText);
  throw new ImageError("too-large", `${path} is larger than ${DOCKERFILE_BYTES_MAX} bytes`);
}

/** Opens the user's own directory. Here the Dockerfile may be, or link to, a file outside it. */
export async function openLocalContext(options: LocalContextOptions): Promise<BuildContext> {
  const { directory, dockerfile } = options;
  const files = await openDirectory(directory);
  if (typeof dockerfile === "object")
    return contextOf(files, { name: "Dockerfile", ...dockerfile });
  const paths = dockerfile ? [dockerfile] : DEFAULT_NAMES.map((name) => `${directory}/${name}`);
  for (const path of paths) {
    const content = await readHostText(path);
    if (content === undefined) continue;
    const own = await readHostText(`${path}.dockerignore`);
    return assemble(files, { name: basename(path), content }, own);
  }
  if (!dockerfile) throw noDockerfile(undefined);
  throw new ImageError("invalid-context", `the Dockerfile ${dockerfile} is not a file`);
}
