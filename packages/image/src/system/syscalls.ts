import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { getSystemErrorName } from "node:util";
import { ImageError } from "../errors.js";
import { type ByteString, quote, toBytes } from "./bytes.js";

/** A command of `helper/syscalls.pl`. The first argument is the path that it acts on. */
export type Syscall =
  | readonly ["mknod", path: ByteString, mode: number, uid: number, gid: number, device: number]
  | readonly ["link", path: ByteString, existing: ByteString]
  | readonly ["setxattr", path: ByteString, name: ByteString, value: ByteString]
  | readonly ["copyxattrs", path: ByteString, from: ByteString]
  | readonly ["utimes", path: ByteString, seconds: number, nanoseconds: number]
  | readonly ["getxattrs", path: ByteString]
  | readonly ["scanxattrs", directory: ByteString]
  | readonly ["syncfs", directory: ByteString]
  | readonly ["flock", path: ByteString, timeoutSeconds: number];

/** Extended attributes by name. */
export type Xattrs = ReadonlyMap<ByteString, ByteString>;

const MAX_OUTPUT_BYTES = 256 * 1024 * 1024;

const SEARCH_PATH = ["/usr/local/bin", "/usr/bin", "/bin"];

/** Tells whether this machine has what the helper needs: Linux and Perl. */
export function hasHelper(): boolean {
  return process.platform === "linux" && SEARCH_PATH.some((path) => existsSync(`${path}/perl`));
}

/** Returns the path of a file of this package, whether it runs from `src` or from `dist`. */
export function packageFile(path: string): string {
  const manifest = createRequire(import.meta.url).resolve("@flotilla/image/package.json");
  return join(dirname(manifest), path);
}

function field(value: ByteString): ByteString {
  const n = value.length;
  return String.fromCharCode(n >>> 24, (n >>> 16) & 255, (n >>> 8) & 255, n & 255) + value;
}

function encode(call: Syscall): ByteString {
  return field(call.map((argument) => field(String(argument))).join(""));
}

/** Builds an error like those of `node:fs` from the helper's report. */
function failure(report: ByteString): Error {
  const [, errno, syscall, path] = /^([1-9]\d*) (\w+) (.*)$/s.exec(report) ?? [];
  if (path === undefined) return new Error(`the system call helper failed: ${quote(report)}`);
  const code = getSystemErrorName(-Number(errno));
  return Object.assign(new Error(`${code}: ${syscall} ${quote(path)}`), { code, syscall });
}

/** Runs commands in order in one Perl process and returns its output. `fd` is for `flock`. */
export function runSyscalls(calls: readonly Syscall[], fd?: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const child = spawn("perl", [packageFile("helper/syscalls.pl"), process.arch], {
      stdio: ["pipe", "pipe", "pipe", fd ?? "ignore"],
      env: { PATH: SEARCH_PATH.join(":") },
    });
    child.on("error", (cause) => {
      const hint =
        "unpack, diff and changes need Linux and Perl (Debian: perl-base); to add a directory without them, use createLayer with packPath";
      reject(new ImageError("io", `cannot start perl: ${cause.message}`, { cause, hint }));
    });
    const output: Buffer[] = [];
    let outputBytes = 0;
    let report = "";
    child.stdout?.on("data", (chunk: Buffer) => {
      outputBytes += chunk.length;
      if (outputBytes <= MAX_OUTPUT_BYTES) return void output.push(chunk);
      child.kill("SIGKILL");
      reject(new ImageError("too-large", "the extended attributes exceed 256 MiB"));
    });
    child.stderr?.setEncoding("latin1").on("data", (text: string) => {
      report += text;
    });
    child.on("close", (status) => {
      if (status === 0) resolve(Buffer.concat(output));
      else reject(failure(report));
    });
    // If the helper exits early, its report says why.
    child.stdin?.on("error", () => {}).end(calls.map(encode).join(""), "latin1");
  });
}

/** Reads the extended attributes of everything below a directory, by relative path. */
export async function scanXattrs(directory: string): Promise<Map<ByteString, Xattrs>> {
  return parseXattrs(await runSyscalls([["scanxattrs", toBytes(directory)]]));
}

/** Reads the extended attributes of files, by path. Files that have none are absent. */
export async function readXattrs(paths: readonly ByteString[]): Promise<Map<ByteString, Xattrs>> {
  return parseXattrs(await runSyscalls(paths.map((path) => ["getxattrs", path])));
}

function parseXattrs(output: Buffer): Map<ByteString, Xattrs> {
  let offset = 0;
  const next = (): ByteString => {
    const start = offset + 4;
    offset = start + output.readUInt32BE(offset);
    return output.toString("latin1", start, offset);
  };
  const found = new Map<ByteString, Map<ByteString, ByteString>>();
  while (offset < output.length) {
    const path = next();
    found.getOrInsertComputed(path, () => new Map()).set(next(), next());
  }
  return found;
}
