import { spawnSync } from "node:child_process";
import { constants } from "node:os";
import { PassThrough } from "node:stream";
import type { ExecInput, PostExec, TerminalSize } from "@flotilla/client";
import { CliError } from "../../errors.js";

/** Those that ask a program to end. */
const SIGNALS = ["SIGINT", "SIGTERM", "SIGQUIT"] as const;
/** Pieces of input that may wait for the command to read them; then nothing more is read here. */
const WAITING_MAX = 4;
/** Where nothing shows it. */
const USUAL_SIZE: TerminalSize = { rows: 24, columns: 80 };

/** How large this process's terminal is. */
function terminalSize(): TerminalSize {
  const stream = [process.stdout, process.stderr].find(({ isTTY }) => isTTY);
  return stream === undefined ? USUAL_SIZE : { rows: stream.rows, columns: stream.columns };
}

/** Returns the `terminal` field of a request. Throws if keys cannot be typed into it. */
export function terminalOption(tty: boolean, interactive: boolean): Pick<PostExec, "terminal"> {
  if (!tty) return {};
  if (interactive && !process.stdin.isTTY) {
    throw new CliError("standard input is not a terminal", { hint: "leave out -t" });
  }
  const kind = process.env["TERM"];
  return { terminal: { ...terminalSize(), ...(kind !== undefined && { kind }) } };
}

/**
 * What this process gets, for a command elsewhere: standard input, signals, and the size of the terminal where the
 * command has one, too. Then every key is the command's, ^C with them. A second signal ends this process itself.
 */
export class OwnInput implements Disposable {
  readonly input: AsyncIterable<ExecInput> = {
    // Asked for once the command runs: until then ^C ends this process.
    [Symbol.asyncIterator]: () => {
      this.#begin();
      return this.#pieces[Symbol.asyncIterator]();
    },
  };
  readonly #pieces = new PassThrough({ objectMode: true, highWaterMark: WAITING_MAX });
  readonly #hasTerminal: boolean;
  readonly #forwardsSignals: boolean;
  #isAsked = false;

  constructor(options: { readonly hasTerminal: boolean; readonly forwardsSignals?: boolean }) {
    this.#hasTerminal = options.hasTerminal;
    this.#forwardsSignals = options.forwardsSignals ?? true;
  }

  [Symbol.dispose](): void {
    const { stdin, stdout } = process;
    if (this.#pieces.destroyed && stdin.destroyed) return;
    if (this.#hasTerminal) stdin.setRawMode(false);
    stdout.off("resize", this.#resize);
    for (const signal of SIGNALS) process.off(signal, this.#pass);
    this.#pieces.destroy();
    // Else this process would wait for its end.
    stdin.off("data", this.#read).off("end", this.#end).destroy();
  }

  #begin(): void {
    if (this.#pieces.destroyed) return;
    const { stdin, stdout } = process;
    if (this.#hasTerminal) {
      stdin.setRawMode(true);
      // Node goes on to begin each line at the left: what fills a screen means by a new line only the one below.
      spawnSync("stty", ["-opost"], { stdio: ["inherit", "ignore", "ignore"] });
      stdout.on("resize", this.#resize);
    }
    stdin.on("data", this.#read).once("end", this.#end);
    this.#pieces.on("drain", () => stdin.resume());
    for (const signal of this.#forwardsSignals ? SIGNALS : []) process.on(signal, this.#pass);
  }

  #send(piece: ExecInput): boolean {
    return this.#pieces.writable && this.#pieces.write(piece);
  }

  readonly #read = (chunk: Buffer): void => {
    if (!this.#send({ type: "input", data: chunk.toString("base64") })) process.stdin.pause();
  };

  readonly #end = (): void => {
    this.#pieces.end();
  };

  readonly #resize = (): void => {
    this.#send({ type: "resize", ...terminalSize() });
  };

  readonly #pass = (signal: NodeJS.Signals): void => {
    if (this.#isAsked || !this.#pieces.writable) process.exit(128 + constants.signals[signal]);
    this.#isAsked = true;
    this.#send({ type: "signal", signal });
  };
}
