import { type FileHandle, open, stat } from "node:fs/promises";
import { isAbsolute, normalize } from "node:path";
import { resolveInRoot } from "../oci/root.js";
import { SEARCH_PATH } from "../oci/starter.js";
import type { ProcessSpec } from "../runtime.js";
import { StartFailure } from "./start-failure.js";

/** Holds a `#!` line, or the program headers and loader path of a usual ELF file. */
const HEAD_BYTES = 4096;
const PT_INTERP = 3;
const ELF_MACHINES: Partial<Record<NodeJS.Architecture, number>> = { x64: 62, arm64: 183 };
const KERNEL_PATHS = /^\/(?:dev|proc|sys)(?:\/|$)/;

/** A container's root before anything is mounted in it. */
export interface UnmountedRoot {
  readonly root: string;
  /** Without mount points, a program that seems to be missing may be behind a link into a mount. */
  readonly hasMountPoints: boolean;
  /** Whether a mount will hide this path of the container. */
  covers(path: string): boolean;
}

/**
 * Throws {@link StartFailure} if the image lacks the program, its `#!` interpreter or its dynamic
 * loader. For the last two, and for any program behind an init, the container runtime would report
 * a successful start. Paths that lead into a mount are not checked.
 */
export async function checkProgram(spec: ProcessSpec, image: UnmountedRoot): Promise<void> {
  const program = await findInImage(spec, image);
  const head = program === undefined ? undefined : await readHead(program);
  if (head === undefined) return;
  const script = /^#![ \t]*([^ \t\n\0]+)/.exec(head.toString("utf8", 0, 256))?.[1];
  const interpreter = script ?? elfLoader(head);
  if (!interpreter?.startsWith("/")) return;
  const { file, isMounted } = await lookUp(interpreter, image);
  if (isMounted || file !== undefined) return;
  const kind = script === undefined ? "dynamic loader" : "interpreter";
  const reason = interpreter.endsWith("\r")
    ? "has Windows line endings (CRLF); convert it to LF"
    : `needs the ${kind} ${JSON.stringify(interpreter)}, which is not in the image`;
  throw new StartFailure("EXEC", `${spec.path} ${reason}`);
}

async function lookUp(
  path: string,
  image: UnmountedRoot,
): Promise<{ file: string | undefined; isMounted: boolean }> {
  let isMounted = image.covers(normalize(path));
  const file = await resolveInRoot(image.root, path, (visited) => {
    isMounted ||= image.covers(visited) || KERNEL_PATHS.test(visited);
  });
  return { file, isMounted };
}

/** The program's path on the host. Undefined if it is not executable or a mount may provide it. */
async function findInImage(spec: ProcessSpec, image: UnmountedRoot): Promise<string | undefined> {
  const { path, environment, workingDirectory = "/" } = spec;
  const searchPath = path.includes("/") ? "" : (environment["PATH"] ?? SEARCH_PATH);
  let exists = false;
  for (const directory of searchPath.split(":")) {
    // Not normalized: `..` after a symbolic link leads to the parent of its target.
    const parts = ["/", workingDirectory, directory, path];
    const candidate = parts.slice(parts.findLastIndex(isAbsolute)).join("/");
    const { file, isMounted } = await lookUp(candidate, image);
    if (isMounted) return undefined;
    const entry = file === undefined ? undefined : await stat(file).catch(() => undefined);
    if (entry?.isFile() && (entry.mode & 0o111) !== 0) return file;
    exists ||= entry !== undefined;
  }
  if (exists || !image.hasMountPoints) return undefined;
  const searched = searchPath === "" ? "" : ` (PATH is ${searchPath})`;
  throw new StartFailure("EXEC", `executable file ${path} not found in the image${searched}`);
}

async function readHead(path: string): Promise<Buffer | undefined> {
  let file: FileHandle | undefined;
  try {
    file = await open(path);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(HEAD_BYTES), 0, HEAD_BYTES, 0);
    return buffer.subarray(0, bytesRead);
  } catch {
    return undefined;
  } finally {
    await file?.close();
  }
}

/** The loader of a native 64-bit ELF file (elf(5)). An emulator may look elsewhere for others. */
function elfLoader(head: Buffer): string | undefined {
  if (head.length < 64 || head.toString("hex", 0, 6) !== "7f454c460201") return undefined;
  if (head.readUInt16LE(18) !== ELF_MACHINES[process.arch]) return undefined;
  const table = Number(head.readBigUInt64LE(32));
  const [entryBytes, count] = [head.readUInt16LE(54), head.readUInt16LE(56)];
  for (let index = 0; index < count; index++) {
    const at = table + index * entryBytes;
    if (at + 40 > head.length) return undefined;
    if (head.readUInt32LE(at) !== PT_INTERP) continue;
    const start = Number(head.readBigUInt64LE(at + 8));
    const end = head.indexOf(0, start);
    return end < 0 ? undefined : head.toString("utf8", start, end);
  }
  return undefined;
}
