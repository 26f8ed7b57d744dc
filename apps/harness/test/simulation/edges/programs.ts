// The Unix programs that the daemon runs on data, as far as it uses them.
import { createHash } from "node:crypto";
import { posix } from "node:path";
import { buffer, text } from "node:stream/consumers";
import { pack, sizeOf } from "../kernel/disk.js";
import type { Program } from "../kernel/host.js";
import { entriesOf } from "./ustar.js";

/** Copying a volume takes long enough for other things to happen meanwhile. */
const COPY_MS = 600;

const operands = (args: string[]) => args.filter((word) => !word.startsWith("-"));
const unsupported = ({ process, args }, name: string) =>
  process.host.kernel.unsupported(`${name} ${args.join(" ")}`);

/** Runs the rest of a command line as another program. */
function runRest(call, [name, ...args]: string[]) {
  const program = call.process.host.programs[name];
  if (program === undefined) throw call.process.host.kernel.unsupported(`program ${name}`);
  return program({ ...call, args });
}

/** The archive is JSON, padded to tar's blocks and followed by its end marker. */
const tar: Program = async ({ args, stdin, stdout, process }) => {
  const { disk } = process.host;
  const directory = args.find((word) => word.startsWith("--directory=")).split("=")[1];
  if (args.includes("--create")) {
    const json = Buffer.from(JSON.stringify(pack(disk.get(directory))));
    await process.sleep(COPY_MS);
    stdout.write(Buffer.concat([json], 512 * (Math.ceil(json.length / 512) + 2)));
    return;
  }
  const archive = await buffer(stdin);
  await process.sleep(1);
  if (archive[0] === "{".charCodeAt(0)) {
    disk.unpack(directory, JSON.parse(archive.toString("utf8", 0, archive.indexOf(0))));
    return;
  }
  for (const { path, type, content } of entriesOf(archive)) {
    if (type === "directory") disk.makeDirectories(posix.join(directory, path));
    if (type === "file") disk.write(posix.join(directory, path), content);
  }
};

const find: Program = (call) => {
  const { args, process } = call;
  const { disk } = process.host;
  // Files have no change times that a backup could miss, and an estimate needs no sizes.
  if (args.includes("-newerct") || args.includes("-printf")) return;
  if (!args.includes("-maxdepth") || !args.includes("rm")) throw unsupported(call, "find");
  const after = (test: string) => args.filter((_, index) => args[index - 1] === test);
  const kept = [...after("-name"), ...after("-samefile").map((path) => posix.basename(path))];
  for (const name of disk.list(args[0]))
    if (!kept.includes(name)) disk.remove(`${args[0]}/${name}`);
};

/** Takes cgroups, `--`, and pairs of a subvolume and its snapshot. Without pairs, it holds the freeze. */
async function freezer(call, words: string[]): Promise<void> {
  const { stdin, stdout, process } = call;
  const pids = words.slice(0, words.indexOf("--")).map((path) => Number(posix.basename(path)));
  const pairs = words.slice(words.indexOf("--") + 1);
  const tasks = [...process.host.processes].filter(({ pid }) => pids.includes(pid));
  for (const task of tasks) task.isFrozen = true;
  process.once("end", () => {
    for (const task of tasks) task.isFrozen = false;
  });
  if (pairs.length === 0) {
    stdout.write("frozen\n");
    await text(stdin);
  }
  for (let index = 0; index < pairs.length; index += 2) {
    await runRest(call, ["btrfs", "subvolume", "snapshot", "-r", ...pairs.slice(index, index + 2)]);
  }
}

/** Keeps the tree as it is at the step `last`, and writes it at the step `finish`. It keeps no skeleton. */
async function liveCopy({ args: [, source, target, , ...excluded], stdin, stdout, process }) {
  const { disk } = process.host;
  let tree: unknown;
  for await (const chunk of stdin) {
    const step = `${chunk}`.trim();
    if (step === "last") tree = pack(disk.get(source));
    await process.sleep(step === "live" ? COPY_MS : 50);
    if (step === "finish") {
      disk.unpack(target, tree);
      for (const path of excluded.filter(posix.isAbsolute)) {
        disk.remove(posix.join(target, posix.relative(source, path)));
      }
    }
    const bytes = step === "measure" ? sizeOf(disk.get(source)) : undefined;
    const answer = bytes === undefined ? 0 : { inodes: 0, bytes, leastBytes: bytes };
    stdout.write(`${JSON.stringify(answer)}\n`);
  }
}

function digestOf({ process }, directory: string): string {
  const json = JSON.stringify(pack(process.host.disk.get(directory)));
  return createHash("sha256").update(json).digest("hex");
}

/** Keeps no file of the first pass, so the second archive is the whole volume. */
async function precopy(call) {
  const [, step, directory, work] = call.args;
  const { disk } = call.process.host;
  await buffer(call.stdin);
  if (step === "digest" || step === "check") call.stdout.write(digestOf(call, directory));
  if (step !== "prune") return;
  for (const name of disk.list(directory)) disk.remove(`${directory}/${name}`);
  disk.write(`${work}/kept`, Buffer.alloc(0));
}

/** Recognizes the daemon's scripts by their purpose. */
const sh: Program = (call) => {
  const [, script, , ...words] = call.args;
  if (script.includes("cgroup.freeze")) return freezer(call, words);
  if (script.includes("--reflink=always")) return 1;
  if (script.includes("lsattr")) return 0;
  if (script.startsWith('exec "$@"')) return runRest(call, words);
  throw unsupported(call, "sh");
};

const isEqual = (one, other) => JSON.stringify(pack(one)) === JSON.stringify(pack(other));

/** No file is open for writing, so all that equal their copy are spare. */
function dropSpare(disk, path: string, pathOfCopy: string): void {
  const node = disk.find(path, false);
  const copy = disk.find(pathOfCopy, false);
  if (node === undefined || node.type !== copy?.type) return;
  for (const name of [...node.entries.keys()]) {
    dropSpare(disk, `${path}/${name}`, `${pathOfCopy}/${name}`);
  }
  const isSpare = node.type === "directory" ? node.entries.size === 0 : isEqual(node, copy);
  if (isSpare) disk.remove(path);
}

function overwrite(disk, path: string, pathOfNew: string, pathOfKept?: string): string {
  const file = disk.get(path);
  const known = [pathOfNew, pathOfKept].filter(Boolean);
  if (!known.some((other) => isEqual(file, disk.get(other)))) return "unkept";
  const { data, ballast } = disk.get(pathOfNew);
  Object.assign(file, { data, ballast });
  return "written";
}

/** Recognizes the daemon's Perl programs by their usage. */
const perl: Program = (call) => {
  const [, script, ...words] = call.args;
  const { disk } = call.process.host;
  if (script.includes("ARCHITECTURE TIME PATH COPY")) return dropSpare(disk, words[2], words[3]);
  // The proxy's watchdog is not simulated.
  if (script.includes("CADDY-PID DIRECTORY")) return 0;
  if (!script.includes("FILE NEW [KEPT]")) throw unsupported(call, "perl");
  call.stdout.write(overwrite(disk, ...words));
};

export const UNIX_PROGRAMS: Record<string, Program> = {
  tar,
  find,
  sh,
  perl,
  sync: ({ process }) => process.sleep(20),
  nice: (call) => runRest(call, call.args),
  mkfifo: ({ args, process }) => void process.host.disk.create(args.at(-1), "fifo"),
  rm({ args, process }) {
    for (const path of operands(args)) process.host.disk.remove(path);
  },
  mv({ args, process }) {
    process.host.disk.rename(...operands(args));
  },
  async cp({ args, process }) {
    const [from, to] = operands(args);
    const tree = pack(process.host.disk.get(from));
    await process.sleep(COPY_MS);
    const existing = process.host.disk.find(to);
    if (tree.type === "file" && existing?.type === "file") {
      // It keeps its inode.
      Object.assign(existing, { data: Buffer.from(tree.data, "base64"), ballast: tree.ballast });
    } else process.host.disk.unpack(to, tree);
  },
  du({ args, stdout, process }) {
    const node = process.host.disk.find(args.at(-1));
    if (node) stdout.write(`${sizeOf(node)}\t${args.at(-1)}\n`);
    return node ? 0 : 1;
  },
  node(call) {
    const [script, directory] = call.args;
    if (script.endsWith("live-copy.js")) return liveCopy(call);
    if (script.endsWith("precopy.js")) return precopy(call);
    if (!script.endsWith("volume-digest.js")) throw unsupported(call, "node");
    call.stdout.write(digestOf(call, directory));
  },
  // No machine has WireGuard, or users in a directory service.
  wg: () => 1,
  getent: () => 2,
  // The daemon only checks that these exist.
  ...Object.fromEntries(
    ["ip", "nft", "nsenter", "conntrack", "mkfs.btrfs", "losetup", "findmnt", "fallocate"].map(
      (name) => [name, () => 0],
    ),
  ),
};
