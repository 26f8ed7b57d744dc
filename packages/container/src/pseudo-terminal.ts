import { spawn } from "node:child_process";
import { once } from "node:events";
import { dirname, join } from "node:path";
import type { Duplex, Readable, Writable } from "node:stream";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { ContainerError } from "./errors.js";
import { helperScript } from "./helper/script.js";
import { PSEUDO_TERMINAL_OPTIONS } from "./known-options.js";
import { defaultPerl } from "./programs.js";

/** A terminal's size in characters. */
export interface TerminalSize {
  readonly rows: number;
  readonly columns: number;
}

/** A pseudo-terminal (pty(7)). Disposing of it hangs it up. */
export interface PseudoTerminal extends Disposable {
  /** Such as `/dev/pts/3`, for `ProcessSpec.stdin`. */
  readonly path: string;
  /** The terminal's input. Ending the stream sends ^D. */
  readonly input: Writable;
  /** The terminal's output. It ends when the last process that opened the terminal closes it. */
  readonly output: Readable;
  /** Resizes the terminal. Its foreground processes receive SIGWINCH. */
  resize(size: TerminalSize): void;
  /** Ends the output after what has been written so far, and then hangs the terminal up. */
  finish(): void;
}

/** Options for {@link openPseudoTerminal}. */
export interface PseudoTerminalOptions {
  readonly perl?: string;
  /** A process of a container. The terminal is opened in its `/dev/pts`, so that it has a name there. */
  readonly containerPid?: number | undefined;
  /**
   * Called with SIGINT or SIGQUIT if its key was typed and the kernel withholds the signal from a
   * container's PID 1 (pid_namespaces(7)). Deliver it with `Sandbox.signal`.
   */
  readonly onWithheld?: (signal: string) => void;
}

/**
 * Opens a terminal for one process and its children. A slow reader of its output blocks the
 * writers.
 *
 * @throws ContainerError "helper-unavailable" if perl is missing, or "resources" if no terminal is
 * free.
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
  options: PseudoTerminalOptions = {},
): Promise<PseudoTerminal> {
  warnOfUnknownOptions("openPseudoTerminal", options, PSEUDO_TERMINAL_OPTIONS);
  const { perl = defaultPerl(), containerPid = 0, onWithheld } = options;
  const script = join(dirname(await helperScript()), "pseudo-terminal.pl");
  const child = spawn(perl, [script, String(rows), String(columns), String(containerPid)], {
    stdio: ["pipe", "pipe", "pipe", "pipe"],
    // Keep signals from the daemon's own terminal from reaching it.
    detached: true,
    env: { LC_ALL: "C" },
    cwd: "/",
  });
  const unavailable = (error: Error): never => {
    throw new ContainerError("helper-unavailable", `${perl} cannot be started: ${error.message}`);
  };
  const ended = once(child, "close").then(() => undefined);
  // If file descriptors are exhausted, the child has no pipes and only emits an error.
  if (!child.stdio) await ended.catch(unavailable);
  const control = child.stdio[3] as Duplex;
  let reason = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    reason ||= text.trim();
  });
  // Ignore write errors: the end of the output signals the exit.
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
    finish: () => void control.write("finish\n"),
    [Symbol.dispose]: () => {
      for (const stream of [control, child.stdin, child.stdout]) stream.destroy();
    },
  };
}
