// `node:fs` and `node:fs/promises` on a simulated disk.
import { constants } from "node:fs";
import { posix } from "node:path";
import { PassThrough, Readable, Writable } from "node:stream";
import { fileError, type Inode } from "./disk.js";
import type { Slot } from "./host.js";

const BTRFS = 0x9123683e;
const TMPFS = 0x01021994;
const { O_CREAT, O_EXCL, O_TRUNC, O_APPEND, O_WRONLY, O_DIRECTORY } = constants;
const TYPE_BITS = { file: 0o100000, directory: 0o040000, link: 0o120000, fifo: 0o010000 };
/** Standard input. */
const PIPE = { type: "fifo", ino: 0, mode: 0o600, mtimeMs: 0, ballast: 0, data: "" };
const OUTPUTS = { 1: "stdout", 2: "stderr" };

function kindOf({ type }: Inode) {
  return {
    isFile: () => type === "file",
    isDirectory: () => type === "directory",
    isSymbolicLink: () => type === "link",
    isFIFO: () => type === "fifo",
    isSocket: () => false,
    isBlockDevice: () => false,
    isCharacterDevice: () => false,
  };
}

function statOf(node: Inode, options?: { bigint?: boolean }) {
  const { ino, mtimeMs } = node;
  const size = node.data.length;
  const times = { mtimeMs, ctimeMs: mtimeMs, atimeMs: mtimeMs, birthtimeMs: mtimeMs };
  const identity = { dev: 1, rdev: 0, ino, nlink: 1, uid: 0, gid: 0 };
  const blocks = Math.ceil((size + node.ballast) / 512);
  const numbers = { ...times, ...identity, size, blocks, mode: TYPE_BITS[node.type] | node.mode };
  const others = { ...kindOf(node), mtime: new Date(mtimeMs), ctime: new Date(mtimeMs) };
  if (!options?.bigint) return { ...numbers, ...others };
  const big = Object.entries(numbers).map(([name, value]) => [name, BigInt(value)]);
  const nanoseconds = BigInt(mtimeMs) * 1_000_000n;
  return { ...Object.fromEntries(big), mtimeNs: nanoseconds, ctimeNs: nanoseconds, ...others };
}

function flagsOf(flags: string | number = "r"): number {
  if (typeof flags === "number") return flags;
  const base = { r: 0, w: O_CREAT | O_TRUNC | O_WRONLY, a: O_CREAT | O_APPEND | O_WRONLY }[
    flags[0]
  ];
  return base | (flags.includes("x") ? O_EXCL : 0);
}

const encodingOf = (options) => (typeof options === "string" ? options : options?.encoding);
const decode = (data: Buffer, options) =>
  encodingOf(options) ? data.toString(encodingOf(options)) : Buffer.from(data);
const asName = (name: string, options) =>
  encodingOf(options) === "buffer" ? Buffer.from(name) : name;

/** The synchronous calls, without `Sync` in their names. */
function systemCalls(slot: Slot) {
  const disk = () => slot.process.host.disk;
  const fileOf = (fd: number) => slot.process.files.get(fd);
  const at = (path) =>
    posix
      .resolve(slot.process.cwd, String(path))
      .replace(/^\/proc\/self\/fd\/(\d+)/, (_, fd) => fileOf(Number(fd)).path);
  const statting = (follow: boolean) => (path, options) =>
    options?.throwIfNoEntry === false && !disk().find(at(path), follow)
      ? undefined
      : statOf(disk().get(at(path), follow), options);
  const exists = (path) => void disk().get(at(path), false);
  let descriptors = 10;

  const calls = {
    stat: statting(true),
    lstat: statting(false),
    fstat: (fd, options) => statOf(fd === 0 ? PIPE : fileOf(fd).node, options),
    access: (path) => void disk().get(at(path)),
    realpath: (path, options) => asName(disk().realPath(at(path)), options),
    statfs(path) {
      disk().get(at(path));
      const type = /^\/(run|dev)\b/.test(at(path)) ? TMPFS : BTRFS;
      const free = Math.floor(disk().freeBytes() / 4_096);
      const blocks = disk().totalBytes / 4_096;
      return { type, bsize: 4_096, blocks, bfree: free, bavail: free, files: 0, ffree: 0 };
    },
    readdir(path, options) {
      return disk()
        .list(at(path))
        .flatMap((name) => {
          const node = disk().get(`${at(path)}/${name}`, false);
          if (options?.withFileTypes) {
            return { name: asName(name, options), parentPath: String(path), ...kindOf(node) };
          }
          const isNested = options?.recursive && node.type === "directory";
          const below = isNested ? calls.readdir(`${path}/${name}`, options) : [];
          return [asName(name, options), ...below.map((one) => `${name}/${one}`)];
        });
    },
    mkdir(path, options) {
      if (options?.recursive && disk().find(at(path))) return undefined;
      if (options?.recursive) disk().makeDirectories(posix.dirname(at(path)));
      disk().create(at(path), "directory").mode = options?.mode ?? 0o755;
      return options?.recursive ? at(path) : undefined;
    },
    mkdtemp(prefix) {
      const path = prefix + slot.process.host.kernel.random.bytes(3).toString("hex");
      calls.mkdir(path, { mode: 0o700 });
      return path;
    },
    rm(path, options) {
      const node = options?.force ? disk().find(at(path), false) : disk().get(at(path), false);
      if (node?.type === "directory" && !options?.recursive) throw fileError("EISDIR", path);
      disk().remove(at(path));
    },
    rmdir(path) {
      if (disk().list(at(path)).length > 0) throw fileError("ENOTEMPTY", path);
      disk().remove(at(path));
    },
    unlink: (path) => calls.rm(path, {}),
    rename: (from, to) => disk().rename(at(from), at(to)),
    link: (from, to) => disk().link(at(to), disk().get(at(from))),
    symlink: (target, path) => void disk().create(at(path), "link", Buffer.from(target)),
    readlink(path, options) {
      const node = disk().get(at(path), false);
      if (node.type !== "link") throw fileError("EINVAL", path);
      return asName(node.data.toString(), options);
    },
    chmod(path, mode) {
      disk().get(at(path)).mode = mode;
    },
    fchmod(fd, mode) {
      fileOf(fd).node.mode = mode;
    },
    chown: exists,
    lchown: exists,
    fchown() {},
    utimes: exists,
    fsync() {},
    fdatasync() {},
    open(given, flags, mode = 0o644) {
      const [path, bits] = [at(given), flagsOf(flags)];
      const isNew = bits & O_CREAT && (bits & O_EXCL || !disk().find(path));
      const node = isNew ? disk().create(path, "file") : disk().get(path);
      if (bits & O_DIRECTORY && node.type !== "directory") throw fileError("ENOTDIR", path);
      if (isNew) node.mode = mode;
      if (bits & O_TRUNC) disk().setContent(path, node, Buffer.alloc(0));
      slot.process.files.set(++descriptors, { node, path, position: 0, bits });
      return descriptors;
    },
    close(fd) {
      const { node, bits } = fileOf(fd);
      slot.process.files.delete(fd);
      // Simulated containers print nothing, so the daemon holds the only writing end of a FIFO.
      if (bits & O_WRONLY) readersOfFifos.get(node)?.end();
    },
    read(fd, buffer, offset = 0, length = buffer.byteLength - offset, position = null) {
      const file = fileOf(fd);
      const start = Number(position ?? file.position);
      const chunk = file.node.data.subarray(start, start + length);
      buffer.set(chunk, offset);
      if (position === null) file.position += chunk.length;
      return chunk.length;
    },
    write(fd, data, offset = 0, length = undefined, position = null) {
      const file = fileOf(fd);
      const { node, path, bits } = file;
      const bytes =
        typeof data === "string"
          ? Buffer.from(data)
          : data.subarray(offset, length === undefined ? undefined : offset + length);
      const start = bits & O_APPEND ? node.data.length : (position ?? file.position);
      const parts = [node.data.subarray(0, start), bytes, node.data.subarray(start + bytes.length)];
      disk().setContent(path, node, Buffer.concat(parts));
      if (position === null) file.position = start + bytes.length;
      return bytes.length;
    },
    ftruncate(fd, length = 0) {
      const { node, path } = fileOf(fd);
      disk().setContent(path, node, node.data.subarray(0, length));
    },
    readFile(path, options) {
      const node = typeof path === "number" ? fileOf(path).node : disk().get(at(path));
      if (node.type === "directory") throw fileError("EISDIR", path);
      return decode(node.data, options);
    },
    writeFile(path, data, options) {
      if (path in OUTPUTS) return void slot.process[OUTPUTS[path]].write(Buffer.from(data));
      if (typeof path === "number") return void calls.write(path, data);
      const fd = calls.open(path, options?.flag ?? "w", options?.mode);
      calls.write(fd, data);
      calls.close(fd);
    },
    appendFile: (path, data, options) => calls.writeFile(path, data, { ...options, flag: "a" }),
    copyFile: (from, to) => calls.writeFile(to, calls.readFile(from)),
  };
  return calls;
}

const readersOfFifos = new WeakMap<Inode, PassThrough>();

/** Returns the stream of `new Socket({ fd })` on a FIFO. */
export function fifoStream(slot: Slot, fd: number, isReader: boolean): PassThrough {
  const stream = new PassThrough();
  if (isReader) readersOfFifos.set(slot.process.files.get(fd).node, stream);
  else stream.resume();
  return stream;
}

export function fsModules(slot: Slot) {
  const calls = systemCalls(slot);
  /** The call takes effect in an event of its own, so a process can die before or after it. */
  const later = <T>(work: () => T): Promise<T> =>
    new Promise((resolve, reject) => {
      slot.process.after(0.1, () => {
        try {
          resolve(work());
        } catch (error) {
          reject(error);
        }
      });
    });

  function createReadStream(path, options = {}) {
    async function* content() {
      const data = await later(() => calls.readFile(path));
      yield data.subarray(options.start ?? 0, (options.end ?? data.length) + 1);
    }
    return Readable.from(content(), { objectMode: false, encoding: encodingOf(options) });
  }

  function createWriteStream(path, options = {}) {
    const fd = typeof path === "number" ? path : calls.open(path, options.flags ?? "w");
    const write = (chunk, _, done) => later(() => calls.write(fd, chunk)).then(() => done(), done);
    return new Writable({ write });
  }

  function handleOf(fd: number) {
    const close = () => later(() => slot.process.files.has(fd) && calls.close(fd));
    const append = (data) => later(() => calls.writeFile(fd, data));
    return {
      fd,
      close,
      [Symbol.asyncDispose]: close,
      sync: () => later(calls.fsync),
      datasync: () => later(calls.fsync),
      chown: () => later(calls.fsync),
      chmod: (mode) => later(() => calls.fchmod(fd, mode)),
      stat: (options) => later(() => calls.fstat(fd, options)),
      truncate: (length) => later(() => calls.ftruncate(fd, length)),
      read: (buffer, ...rest) =>
        later(() => ({ buffer, bytesRead: calls.read(fd, buffer, ...rest) })),
      write: (data, ...rest) => later(() => ({ bytesWritten: calls.write(fd, data, ...rest) })),
      readFile: (options) => later(() => calls.readFile(fd, options)),
      writeFile: append,
      appendFile: append,
      createReadStream: (options) => createReadStream(fd, options),
      createWriteStream: (options) => createWriteStream(fd, options),
    };
  }

  const promises = { constants };
  const fs = { constants, promises, createReadStream, createWriteStream };
  for (const [name, call] of Object.entries(calls)) {
    fs[`${name}Sync`] = call;
    promises[name] = (...args) => later(() => call(...args));
    fs[name] = (...args) => {
      const done = args.pop();
      later(() => call(...args)).then((result) => done(null, result), done);
    };
  }
  fs.realpathSync.native = calls.realpath;
  fs.existsSync = (path) =>
    slot.process.host.disk.find(posix.resolve(slot.process.cwd, String(path))) !== undefined;
  promises.open = (...args) => later(() => handleOf(calls.open(...args)));
  promises.opendir = (path) =>
    later(() => Readable.from(calls.readdir(path, { withFileTypes: true })));
  return { fs, promises };
}
