// A computer's files, in memory. Every write is durable at once.
import { posix } from "node:path";

const BLOCK_BYTES = 4_096;
const LINKS_MAX = 20;
const EMPTY = Buffer.alloc(0);
const MESSAGES = {
  ENOENT: "no such file or directory",
  ENOTDIR: "not a directory",
  EISDIR: "illegal operation on a directory",
  EEXIST: "file already exists",
  ENOTEMPTY: "directory not empty",
  ENOSPC: "no space left on device",
  EINVAL: "invalid argument",
  ELOOP: "too many symbolic links",
};

export function fileError(code: keyof typeof MESSAGES, path: string): Error {
  return Object.assign(new Error(`${code}: ${MESSAGES[code]}, '${path}'`), { code, path });
}

export interface Inode {
  readonly type: "file" | "directory" | "link" | "fifo";
  readonly ino: number;
  readonly entries: Map<string, Inode>;
  /** A file's content, or a link's target. It is replaced, and never changed in place. */
  data: Buffer;
  /** Bytes that the file takes on the disk beyond its content, so that large data costs no memory. */
  ballast: number;
  mode: number;
  mtimeMs: number;
  /** Set on a btrfs snapshot that is complete. */
  isReadOnly?: boolean;
}

/** A file or a tree as JSON. It stands for the formats of tar, restic and `btrfs send`. */
export interface Packed {
  readonly type: Inode["type"];
  readonly data: string;
  readonly ballast: number;
  readonly entries: readonly (readonly [string, Packed])[];
}

export function pack({ type, data, ballast, entries }: Inode): Packed {
  const names = [...entries.keys()].sort();
  const packed = names.map((name) => [name, pack(entries.get(name))] as const);
  return { type, data: data.toString("base64"), ballast, entries: packed };
}

export function sizeOf(node: Inode): number {
  let bytes = BLOCK_BYTES + node.data.length + node.ballast;
  for (const child of node.entries.values()) bytes += sizeOf(child);
  return bytes;
}

interface WallClock {
  /** Milliseconds since the epoch. */
  readonly wall: number;
}

export class Disk {
  readonly totalBytes = 20 * 2 ** 30;
  /** Called with the path of each change. */
  onChange: (path: string) => void = () => {};
  readonly #clock: WallClock;
  readonly #root: Inode;
  #inodes = 1_000;
  #isFull = false;

  constructor(clock: WallClock) {
    this.#clock = clock;
    this.#root = this.#inode("directory");
  }

  /** Measures the disk. Writes fail from a measurement that finds it full until one that does not. */
  freeBytes(): number {
    const free = Math.max(0, this.totalBytes - sizeOf(this.#root));
    this.#isFull = free === 0;
    return free;
  }

  /** Returns undefined if the path does not exist. */
  find(path: string, follow = true): Inode | undefined {
    return this.#walk(path, follow).node;
  }

  get(path: string, follow = true): Inode {
    const node = this.find(path, follow);
    if (node === undefined) throw fileError("ENOENT", path);
    return node;
  }

  realPath(path: string): string {
    this.get(path);
    return this.#walk(path, true).real;
  }

  list(path: string): string[] {
    const node = this.get(path);
    if (node.type !== "directory") throw fileError("ENOTDIR", path);
    return [...node.entries.keys()].sort();
  }

  /** Returns "" for a missing file. */
  text(path: string): string {
    return this.find(path)?.data.toString() ?? "";
  }

  create(path: string, type: Inode["type"], data = EMPTY): Inode {
    const node = this.#inode(type);
    node.data = data;
    this.link(path, node);
    return node;
  }

  link(path: string, node: Inode): void {
    const { parent, name, node: existing } = this.#walk(path, false);
    if (existing !== undefined) throw fileError("EEXIST", path);
    if (parent === undefined) throw fileError("ENOENT", path);
    this.#requireRoom(path);
    parent.entries.set(name, node);
    this.onChange(path);
  }

  /** As `mkdir -p`. */
  makeDirectories(path: string): void {
    if (this.find(path) !== undefined) return;
    this.makeDirectories(posix.dirname(path));
    this.create(path, "directory");
  }

  /** Creates the file and its directory if they are missing. */
  write(path: string, content: string | Buffer): Inode {
    this.makeDirectories(posix.dirname(path));
    const node = this.find(path) ?? this.create(path, "file");
    this.setContent(path, node, Buffer.from(content));
    return node;
  }

  /** Writes a file of a directory that may have lost its path. Returns undefined if the disk is full. */
  writeIn(directory: Inode, name: string, content: string): Inode | undefined {
    if (this.#isFull && this.freeBytes() === 0) return undefined;
    const node = directory.entries.get(name) ?? this.#inode("file");
    directory.entries.set(name, node);
    this.setContent(name, node, Buffer.from(content));
    return node;
  }

  setContent(path: string, node: Inode, data: Buffer): void {
    if (node.type === "directory") throw fileError("EISDIR", path);
    if (data.length > node.data.length) this.#requireRoom(path);
    node.data = data;
    node.mtimeMs = this.#clock.wall;
  }

  /** As `rm -rf`. */
  remove(path: string): void {
    const { parent, name } = this.#walk(path, false);
    if (parent?.entries.delete(name)) this.onChange(path);
  }

  rename(from: string, to: string): void {
    const node = this.get(from, false);
    const { parent, name, node: replaced } = this.#walk(to, false);
    if (parent === undefined) throw fileError("ENOENT", to);
    if (replaced === node) return;
    if (replaced?.entries.size) throw fileError("ENOTEMPTY", to);
    this.remove(from);
    parent.entries.set(name, node);
    this.onChange(to);
  }

  /** Writes a tree at a path. A directory that exists keeps its other entries, as with `cp -T`. */
  unpack(path: string, { type, data, ballast, entries }: Packed): void {
    if (type === "directory") {
      if (this.find(path) === undefined) this.create(path, type);
      for (const [name, child] of entries) this.unpack(`${path}/${name}`, child);
      return;
    }
    this.remove(path);
    if (ballast > 0 && ballast > this.freeBytes()) throw fileError("ENOSPC", path);
    this.create(path, type, Buffer.from(data, "base64")).ballast = ballast;
  }

  #requireRoom(path: string): void {
    const isInMemory = /^\/(run|proc|dev)\//.test(path);
    if (this.#isFull && !isInMemory && this.freeBytes() === 0) throw fileError("ENOSPC", path);
  }

  #inode(type: Inode["type"]): Inode {
    const mode = type === "directory" ? 0o755 : 0o644;
    const times = { mtimeMs: this.#clock.wall };
    return {
      type,
      ino: this.#inodes++,
      entries: new Map(),
      data: EMPTY,
      ballast: 0,
      mode,
      ...times,
    };
  }

  #walk(path: string, follow: boolean, links = 0) {
    if (links > LINKS_MAX) throw fileError("ELOOP", path);
    const names = path.split("/").filter((name) => name !== "" && name !== ".");
    let [parent, node]: (Inode | undefined)[] = [undefined, this.#root];
    let real = "";
    for (let index = 0; index < names.length; index++) {
      if (node?.type !== "directory") return { real, name: "" };
      [parent, node] = [node, node.entries.get(names[index])];
      if (node?.type === "link" && (follow || index < names.length - 1)) {
        const target = posix.resolve(real || "/", node.data.toString(), ...names.slice(index + 1));
        return this.#walk(target, follow, links + 1);
      }
      real += `/${names[index]}`;
    }
    return { parent, node, name: names.at(-1), real: real || "/" };
  }
}
