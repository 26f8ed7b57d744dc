import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { lstatSync, mkdirSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { promisify } from "node:util";
import { digestOf } from "../../src/oci/digest.js";

export function installed(...programs: string[]) {
  return programs.every((name) => spawnSync("sh", ["-c", 'command -v "$0"', name]).status === 0);
}

export async function run(program: string, args: string[], cwd?: string) {
  const options = { cwd, maxBuffer: 2 ** 28, encoding: "latin1" } as const;
  return (await promisify(execFile)(program, args, options)).stdout;
}

/** Mounts in a private namespace, which ends with this process at the latest. */
export async function mount(type: string, options: string, at: string, cwd?: string) {
  mkdirSync(at, { recursive: true });
  const script = 'mount -t "$0" -o "$1" "$0" "$2" && echo mounted && exec cat';
  const child = spawn("unshare", ["-m", "sh", "-c", script, type, options, at], {
    cwd,
    stdio: ["pipe", "pipe", "inherit"],
  });
  const exited = once(child, "exit");
  if (!(await Promise.race([once(child.stdout, "data"), exited.then(() => false)]))) {
    throw new Error(`cannot mount ${type} with ${options}`);
  }
  return {
    path: `/proc/${child.pid}/root${at}`,
    async [Symbol.asyncDispose]() {
      child.stdin.end();
      await exited;
    },
  };
}

/** Mounts layers as a container's root. Its upper directory is `${scratch}/upper`. */
export function mountOverlay(lower: readonly string[], scratch: string, cwd?: string) {
  for (const name of ["upper", "work"]) mkdirSync(`${scratch}/${name}`, { recursive: true });
  const layers = `lowerdir=${lower.join(":")},upperdir=${scratch}/upper,workdir=${scratch}/work`;
  return mount("overlay", `${layers},redirect_dir=off,metacopy=off`, `${scratch}/root`, cwd);
}

export interface Described {
  mode: string;
  owner: string;
  mtime: bigint;
  content?: string;
  target?: string;
  device?: bigint;
  /** The first path of the same inode. */
  linkOf?: string;
}

/** Describes everything below a directory. Names have one character per byte. */
export function describeTree(root: string) {
  const tree: Record<string, Described> = {};
  const inodes = new Map<string, string>();
  const bytes = (path: string) => Buffer.from(`${root}/${path}`, "latin1");
  (function walk(prefix: string) {
    for (const name of readdirSync(bytes(prefix), "latin1").sort()) {
      const path = prefix + name;
      const stats = lstatSync(bytes(path), { bigint: true });
      const owner = `${stats.uid}:${stats.gid}`;
      const entry: Described = { mode: stats.mode.toString(8), owner, mtime: stats.mtimeNs };
      tree[path] = entry;
      if (stats.isFile()) {
        const content = readFileSync(bytes(path));
        entry.content = content.length < 64 ? content.toString() : digestOf(content);
      }
      if (stats.isSymbolicLink()) entry.target = readlinkSync(bytes(path), "latin1");
      if (stats.rdev !== 0n) entry.device = stats.rdev;
      const inode = `${stats.dev}:${stats.ino}`;
      if (stats.isDirectory()) walk(`${path}/`);
      else if (inodes.has(inode)) entry.linkOf = inodes.get(inode)!;
      else inodes.set(inode, path);
    }
  })("");
  return tree;
}

/** Lists the extended attributes below a directory, as `getfattr` reads them. */
export async function describeXattrs(root: string) {
  const output = await run("getfattr", ["-RPh", "-d", "-m", "-", "-e", "hex", "."], root);
  const blocks = output.split("\n\n").filter(Boolean);
  return blocks.map((block) => block.split("\n").sort().join(" ")).sort();
}
