import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, rm, stat, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import type { Readable, Writable } from "node:stream";
import { text } from "node:stream/consumers";
import type { BackupRepository } from "@flotilla/client";
import { sleep } from "@flotilla/internal";
import { makeDirectories, splitLines } from "@flotilla/internal/node";
import { workloadOomScore } from "../../../oom-score.js";
import { backendEnvironment, sftpOptions } from "./backend.js";
import { isHopeless, ResticError, resticError } from "./errors.js";
import { Locks } from "./locks.js";
import { resticVersion } from "./program.js";

/** A repository, with the ID of the restic key that the password opens, if it is known. */
export interface Access extends BackupRepository {
  readonly keyHint?: string;
}

/** Options of one run of restic. */
export interface RunOptions {
  readonly signal: AbortSignal;
  /** Ends restic after this long. `touch` starts the time again. */
  readonly limitMs?: number;
  /** Writes the standard input. If it rejects, restic is killed before it sees the input's end. */
  readonly write?: (input: Writable) => Promise<void>;
  /** Consumes the standard output, which is otherwise returned. */
  readonly read?: (output: Readable, touch: () => void) => Promise<void>;
  /** Also gets the error output, whole and as bytes. */
  readonly readErrors?: (chunk: Buffer) => void;
  /** A file or directory that restic sees as `entry` of its working directory. */
  readonly mount?: { readonly source: string; readonly entry: string };
  /** Runs at normal priority, because a stopped service waits for it. */
  readonly isUrgent?: boolean;
  /** It needs the repository for itself, so it waits a little for a save of the access state. */
  readonly isExclusive?: boolean;
  /** Exit statuses besides 0 that are no failure. */
  readonly accepted?: readonly number[];
}

/** The outcome of a run. `errors` has at most {@link LINES_MAX} lines. */
export interface Outcome {
  readonly status: number;
  readonly output: string;
  readonly errors: readonly string[];
}

/** The limit for commands that only read a little. Newer versions of restic retry for 15 minutes. */
const QUICK_MS = 120_000;
/** After SIGINT, restic gets this long to remove its lock. */
const INTERRUPT_MS = 5_000;
/** The pauses between further attempts at an exclusive lock. */
const LOCK_PAUSES_MS = [1_000, 3_000];
/** Lines of error output that are kept. */
export const LINES_MAX = 1_000;

/** Some versions print these even with --json, as 0.19.0 does for `stats`. */
const PROGRESS_LINE = /^\[\d+(:\d\d)+\].*\n?/gm;

/** Has the same path for every source, and the source's own owner and mode. */
const MOUNT_SCRIPT = 'mount --rbind -- "$1" "$2" && shift 2 && exec "$@"';
const HOST_SCRIPT =
  '{ echo "$1" >/proc/sys/kernel/hostname || hostname "$1"; } 2>/dev/null && shift && exec "$@"';
const OOM_SCRIPT = '{ echo "$1" >/proc/self/oom_score_adj; } 2>/dev/null; shift; exec "$@"';

/** Runs restic on one repository. Disposing of it deletes its temporary files. */
export class Restic implements AsyncDisposable {
  readonly location: string;
  /** A private directory for temporary files. */
  readonly scratch: string;
  /** 14 for restic 0.14. */
  readonly version: number;
  readonly #locks: Locks;
  readonly #environment: Readonly<Record<string, string>>;
  readonly #options: readonly string[];

  private constructor(access: Access, directory: string, scratch: string, version: number) {
    const { location, password, keyHint, files = {} } = access;
    const paths = Object.fromEntries(Object.keys(files).map((name) => [name, join(scratch, name)]));
    this.location = location;
    this.scratch = scratch;
    this.version = version;
    this.#locks = new Locks(join(directory, "locks"));
    this.#options = sftpOptions(location, paths);
    this.#environment = {
      ...backendEnvironment(access),
      ...paths,
      PATH: process.env["PATH"] ?? "/usr/bin:/bin",
      HOME: homedir(),
      TMPDIR: scratch,
      RESTIC_PASSWORD: password,
      RESTIC_KEY_HINT: keyHint ?? "",
      RESTIC_CACHE_DIR: join(directory, "cache"),
      RESTIC_PROGRESS_FPS: "0.2",
    };
  }

  /** `directory` holds restic's cache, and the temporary files in `scratch`. */
  static async open(access: Access, directory: string): Promise<Restic> {
    const version = await resticVersion();
    await makeDirectories(join(directory, "scratch"), 0o700);
    const scratch = await mkdtemp(join(directory, "scratch/"));
    for (const [name, content] of Object.entries(access.files ?? {})) {
      await writeFile(join(scratch, name), content, { mode: 0o600 });
    }
    return new Restic(access, directory, scratch, version);
  }

  /** Runs a command that prints JSON, without a lock, so that it also works on a full repository. */
  async query(args: readonly string[], signal: AbortSignal, limitMs = QUICK_MS): Promise<unknown> {
    const { output } = await this.run([...args, "--no-lock", "--json"], { signal, limitMs });
    const json = output.replaceAll(PROGRESS_LINE, "");
    return JSON.parse(json.slice(Math.max(0, json.search(/^[[{]/m))) || "null");
  }

  /** If one of this machine's runs has failed, removes its lock and all that have expired. */
  async #unlock(): Promise<void> {
    const options = { signal: new AbortController().signal, limitMs: 15_000 };
    const unlock = (host: string): Promise<Outcome> => this.#spawn(["unlock"], options, host);
    await this.#locks.clear(unlock).catch(() => undefined);
  }

  /** Runs a command. If a lock is in its way, it removes stale locks and tries again. */
  async run(args: readonly string[], options: RunOptions): Promise<Outcome> {
    if (args.includes("--no-lock")) return await this.#spawn(args, options);
    // Only this machine can tell that the locks of its earlier runs are stale.
    await this.#unlock();
    const attempt = (): Promise<Outcome> =>
      this.#locks.track((host) => this.#spawn(args, options, host));
    const pausesMs = options.isExclusive ? [0, ...LOCK_PAUSES_MS] : [0];
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        // A killed restic leaves its lock, and so does one that is interrupted while it takes it.
        await this.#unlock();
        const wasLocked = error instanceof ResticError && error.problem === "locked";
        const pauseMs = pausesMs.shift();
        if (!wasLocked || options.write !== undefined || pauseMs === undefined) throw error;
        if (pauseMs > 0) await sleep(pauseMs, options.signal);
      }
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.scratch, { recursive: true, force: true });
  }

  async #spawn(args: readonly string[], options: RunOptions, host?: string): Promise<Outcome> {
    const { signal, limitMs = QUICK_MS, write, read, accepted = [] } = options;
    const { argv, cwd } = await this.#command(args, options, host);
    signal.throwIfAborted();
    const child = spawn(argv[0]!, argv.slice(1), { cwd, env: this.#environment, detached: true });
    const errors: string[] = [];
    let failure: { readonly error: unknown } | undefined;
    let killer: NodeJS.Timeout | undefined;
    const end = (error: unknown): void => {
      failure ??= { error };
      child.kill("SIGINT");
      killer ??= setTimeout(() => child.kill("SIGKILL"), INTERRUPT_MS);
    };
    const giveUp = (): void => end(resticError(this.location, errors));
    const limit = setTimeout(() => {
      errors.push(`it did not answer for ${limitMs / 1_000} s`);
      giveUp();
    }, limitMs);
    const onAbort = (): void => end(signal.reason);
    signal.addEventListener("abort", onAbort);
    splitLines(child.stderr).on("data", (line: string) => {
      if (line.trim() !== "" && errors.length < LINES_MAX) errors.push(plainError(line));
      if (isHopeless(line, errors)) giveUp();
    });
    if (options.readErrors) child.stderr.on("data", options.readErrors);
    child.stdin.on("error", () => undefined);
    let isClosed = false;
    void (write?.(child.stdin) ?? Promise.resolve()).then(
      () => child.stdin.end(),
      (error: unknown) => {
        // If restic gave up first, its own message says more than the broken pipe.
        if (!isClosed && child.stdin.errored === null) end(error);
      },
    );
    const consumed = read?.(child.stdout, () => limit.refresh()).then(() => "");
    try {
      const [[status, killedBy], output] = await Promise.all([
        once(child, "close"),
        (consumed ?? text(child.stdout)).catch((error: unknown) => {
          end(error);
          child.stdout.destroy();
          return "";
        }),
      ]);
      if (failure !== undefined) throw failure.error;
      if (status === 0 || accepted.includes(status)) return { status, output, errors };
      if (killedBy !== null) throw new ResticError("other", `restic was killed by ${killedBy}`);
      throw resticError(this.location, errors.length > 0 ? errors : [`exit status ${status}`]);
    } finally {
      isClosed = true;
      clearTimeout(limit);
      clearTimeout(killer);
      signal.removeEventListener("abort", onAbort);
    }
  }

  async #command(
    args: readonly string[],
    { mount, isUrgent, limitMs = QUICK_MS }: RunOptions,
    host: string | undefined,
  ): Promise<{ readonly argv: readonly string[]; readonly cwd: string }> {
    // A restic that outlived the daemon could save a snapshot of a service that runs again.
    const argv = ["setpriv", "--pdeathsig", "KILL"];
    // At a low priority, a busy machine would make a quick command miss its limit.
    if (!isUrgent && limitMs > QUICK_MS)
      argv.push("nice", "-n", "15", "ionice", "-t", "-c", "2", "-n", "7");
    // If memory runs out, the kernel is to kill restic before any application.
    argv.push("sh", "-c", OOM_SCRIPT, "sh", String(Math.min(1_000, workloadOomScore() + 500)));
    if (host !== undefined) {
      const alone = args[0] === "unlock" ? ["--pid", "--fork", "--kill-child"] : [];
      argv.push("unshare", "--uts", ...alone, "sh", "-c", HOST_SCRIPT, "sh", host);
    }
    let cwd = this.scratch;
    if (mount !== undefined) {
      cwd = await mkdtemp(join(this.scratch, "root-"));
      const target = join(cwd, mount.entry);
      await makeDirectories(dirname(target));
      await ((await stat(mount.source)).isDirectory() ? mkdir(target) : writeFile(target, ""));
      argv.push("unshare", "--mount", "--propagation", "slave");
      argv.push("sh", "-c", MOUNT_SCRIPT, "sh", mount.source, target);
    }
    return { argv: [...argv, "restic", ...this.#options, ...args], cwd };
  }
}

/** With --json, restic reports errors as objects, whose shape depends on its version. */
function plainError(line: string): string {
  try {
    const { message, item, error } = JSON.parse(line);
    // Older versions print Go's PathError, with the errno as a number.
    const errno = error?.Err === 2 ? "no such file or directory" : `errno ${error?.Err}`;
    const cause = message ?? error?.message ?? (error?.Err ? errno : "cannot be read");
    return `${item ? `${item}: ` : ""}${cause}`.replaceAll("\n", " ");
  } catch {
    return line.trim();
  }
}
