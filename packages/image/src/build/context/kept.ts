/**
 * Keeps uploaded contexts, so that the next upload needs only the changes. A kept context never
 * changes: it is a directory with an index and hard links to the spools that have its content. All
 * operations are synchronous, so that concurrent builds cannot interleave them.
 */

import {
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { ImageError } from "../../errors.js";
import { type ByteString, fsPath, toBytes } from "../../system/bytes.js";
import type { Listing } from "../files/content.js";
import type { Entry } from "../files/tree.js";
import { buildDirectories } from "../scratch.js";
import { cacheKey } from "../stage-state.js";
import type { BuildOptions } from "../types.js";

const CONTEXTS_MAX = 32;
/** All kept contexts take at most this many bytes, and at most this fraction of the disk. */
const BYTES_MAX = 4 * 1024 ** 3;
const DISK_FRACTION = 0.05;
/** A context with more spools, or with more replaced content, is dropped and uploaded again. */
const SPOOLS_MAX = 100;
const WASTE_BYTES_MIN = 16 * 1024 * 1024;
const INDEX = "index.json";

type Scope = Pick<BuildOptions, "store" | "cacheScope">;

/** An entry of the index. `spool` is the name of a file beside it. */
type Row = [
  path: ByteString,
  type: Entry["type"],
  mode: number,
  mtime: number,
  size: number,
  content: [spool: number, offset: number, sha256: string] | null,
  rest: Pick<Entry, "linkTarget" | "major" | "minor"> | null,
];

/** The boot ID is part of the name because nothing is synced: a power loss may damage the files. */
function directoryOf({ store, cacheScope }: Scope, id: string): string {
  const boot = readFileSync("/proc/sys/kernel/random/boot_id", "utf8");
  return join(buildDirectories(store).contexts, cacheKey(boot, cacheScope ?? null, id));
}

/** Returns a kept context, parents first. Links in `scratch` protect its content from removal. */
export function openKept(scope: Scope, id: string, scratch: string): Listing {
  const directory = directoryOf(scope, id);
  const spools: ByteString[] = [];
  let rows: Row[];
  try {
    rows = JSON.parse(readFileSync(join(directory, INDEX), "utf8")) as Row[];
    for (const name of readdirSync(directory).filter((one) => one !== INDEX)) {
      linkSync(join(directory, name), join(scratch, `kept-${name}`));
      spools[Number(name)] = toBytes(join(scratch, `kept-${name}`));
    }
    utimesSync(directory, new Date(), new Date());
  } catch (cause) {
    throw new ImageError("context-not-cached", "the builder lacks the previous build context", {
      cause,
      hint: "send the whole context",
    });
  }
  return rows.map(([path, type, mode, mtime, size, content, rest]) => {
    if (content === null) return [path, { type, mode, uid: 0, gid: 0, mtime, size, ...rest }];
    const [hostPath, offset, sha256] = [spools[content[0]], content[1], content[2]];
    return [path, { type, mode, uid: 0, gid: 0, mtime, size, hostPath, offset, sha256 }];
  });
}

/** Keeps a context in place of `base`, unless it exceeds a limit. A failure only loses the cache. */
export function keep(
  scope: Scope,
  { id, base }: { readonly id: string; readonly base: string | undefined },
  listing: Iterable<Listing[number]>,
  scratch: string,
): void {
  const spools = new Map<ByteString, number>();
  const rows: Row[] = [];
  let used = 0;
  for (const [path, entry] of listing) {
    const { type, mode, mtime, size, hostPath, offset = 0, sha256 = "" } = entry;
    if (hostPath === undefined) {
      const { linkTarget, major, minor } = entry;
      rows.push([path, type, mode, mtime, size, null, { linkTarget, major, minor }]);
      continue;
    }
    if (!spools.has(hostPath)) spools.set(hostPath, spools.size);
    rows.push([path, type, mode, mtime, size, [spools.get(hostPath)!, offset, sha256], null]);
    used += size;
  }
  const { contexts } = buildDirectories(scope.store);
  const made = join(scratch, "kept");
  try {
    if (base !== undefined) remove(directoryOf(scope, base));
    mkdirSync(made, 0o700);
    for (const [path, name] of spools) linkSync(fsPath(path), join(made, String(name)));
    const waste = bytesIn(made) - used;
    if (spools.size > SPOOLS_MAX || waste > Math.max(used, WASTE_BYTES_MIN)) return;
    writeFileSync(join(made, INDEX), JSON.stringify(rows));
    mkdirSync(contexts, { recursive: true, mode: 0o700 });
    if (makeRoom(contexts, bytesIn(made))) renameSync(made, directoryOf(scope, id));
  } catch {
    // The next build uploads its whole context.
  }
}

function remove(directory: string): void {
  // Without its index, a partly removed context cannot be opened.
  rmSync(join(directory, INDEX), { force: true });
  rmSync(directory, { recursive: true, force: true });
}

function bytesIn(directory: string): number {
  return readdirSync(directory).reduce((sum, one) => sum + statSync(join(directory, one)).size, 0);
}

/** Removes the least recently used contexts until another one fits. Returns false if it cannot fit. */
function makeRoom(contexts: string, bytes: number): boolean {
  const { blocks, bsize } = statfsSync(contexts);
  let left = Math.min(BYTES_MAX, blocks * bsize * DISK_FRACTION) - bytes;
  if (left < 0) return false;
  const newestFirst = readdirSync(contexts)
    .map((name) => ({ path: join(contexts, name), usedAt: statSync(join(contexts, name)).mtimeMs }))
    .sort((a, b) => b.usedAt - a.usedAt);
  for (const [index, { path }] of newestFirst.entries()) {
    left -= bytesIn(path);
    if (left < 0 || index + 1 >= CONTEXTS_MAX) remove(path);
  }
  return true;
}
