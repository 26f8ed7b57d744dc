import { spawn } from "node:child_process";
import { once } from "node:events";
import { dirname, join } from "node:path";
import type { Duplex, Readable, Writable } from "node:stream";
import { ContainerError } from "./errors.js";
import { helperScript } from "./helper/script.js";
import { defaultPerl } from "./programs.js";

/** In characters. */
export interface TerminalSize {
  readonly rows: number;
  readonly columns: number;
}

/** A terminal that a program holds in place of a person (pty(7)); who disposes of it hangs it up. */
export interface PseudoTerminal extends Disposable {
  /** Such as `/dev/pts/3`, for `ProcessSpec.stdin`. */
  readonly path: string;
  /** What is typed; its end is typed as ^D. */
  readonly input: Writable;
  /** What is shown. It ends once a process has had the terminal and none has it any more. */
  readonly output: Readable;
  /** The processes in its foreground get SIGWINCH. */
  resize(size: TerminalSize): void;
}

/** What a terminal is held by, and what it cannot do by itself. */
export interface PseudoTerminalOptions {
  readonly perl?: string;
  /**
   * Called with SIGINT or SIGQUIT where its key was typed, and the kernel keeps that from the first process of a
   * container (pid_namespaces(7)): `Sandbox.signal` ends it as it does any other.
   */
  readonly onWithheld?: (signal: string) => void;
}

/**
 * Opens a terminal for one process and its children. Who is slow at its output holds up who writes there.
 * Throws "helper-unavailable" without perl, "resources" where the machine has no terminal left.
 *
 * @example
 * ```ts
 * using terminal = await openPseudoTerminal({ rows: 24, columns: 80 });
 * terminal.output.pipe(process.stdout);
 * const stdin = { terminal: terminal.path, taken: "fail" } as const;
 * await sandbox.exec({ path: "sh", argv: ["sh"], environment: {}, stdin, stdout: "stdin", stderr: "stdin" });
 * ```
 */
export async function openPseudoTerminal(
  { rows, columns }: TerminalSize,
  { perl = defaultPerl(), onWithheld }: PseudoTerminalOptions = {},
): Promise<PseudoTerminal> {
  const script = join(dirname(await helperScript()), "pseudo-terminal.pl");
  const child = spawn(perl, [script, String(rows), String(columns)], {
    stdio: ["pipe", "pipe", "pipe", "pipe"],
    // What is typed at the daemon's own terminal is not for it.
    detached: true,
    env: { LC_ALL: "C" },
    cwd: "/",
  });
  const unavailable = (error: Error): never => {
    throw new ContainerError("helper-unavailable", `${perl} cannot be started: ${error.message}`);
  };
  const ended = once(child, "close").then(() => undefined);
  // Where no descriptors are left for pipes it has none, and tells of that alone.
  if (!child.stdio) await ended.catch(unavailable);
  const control = child.stdio[3] as Duplex;
  let reason = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    reason ||= text.trim();
  });
  // Its end is told by the end of the output.
  for (const stream of [child.stdin, control]) stream.on("error", () => {});
  const path = await Promise.race([
    once(control, "data").then(([line]) => String(line).trim()),
    ended,
  ]).catch(unavailable);
  if (path === undefined)
    throw new ContainerError("resources", `cannot open a terminal: ${reason}`);
  control.on("data", (lines) => {
    for (const signal of String(lines).trim().split("\n")) onWithheld?.(signal);
  });
  return {
    path,
    input: child.stdin,
    output: child.stdout,
    resize: (size) => void control.write(`${size.rows} ${size.columns}\n`),
    [Symbol.dispose]: () => {
      for (const stream of [control, child.stdin, child.stdout]) stream.destroy();
    },
  };
}
