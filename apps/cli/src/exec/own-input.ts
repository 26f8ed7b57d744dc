import { spawnSync } from "node:child_process";
import { constants } from "node:os";
import { PassThrough } from "node:stream";
import type { ExecInput, PostExec, RawExecInput, TerminalSize } from "@flotilla/client";
import { CliError } from "../errors.js";
import { standardInput } from "../standard-streams.js";

/** The termination signals that are forwarded to the command. */
const SIGNALS = ["SIGINT", "SIGTERM", "SIGQUIT"] as const;
/** The maximum number of buffered input chunks. Beyond it, reading standard input pauses. */
const WAITING_MAX = 4;
/** The input in one line of JSON. It keeps a line well below the limit of the daemon. */
const LINE_DATA_BYTES = 64 * 1024;
/** The fallback if neither standard output nor standard error is a terminal. */
const USUAL_SIZE: TerminalSize = { rows: 24, columns: 80 };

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

/** Converts input for a route that takes lines of JSON. */
export async function* inBase64(input: AsyncIterable<RawExecInput>): AsyncGenerator<ExecInput> {
  for await (const piece of input) {
    if (piece.type !== "input") yield piece;
    else {
      for (let start = 0; start < piece.data.length; start += LINE_DATA_BYTES) {
        const data = Buffer.from(piece.data.subarray(start, start + LINE_DATA_BYTES));
        yield { type: "input", data: data.toString("base64") };
      }
    }
  }
}

/**
 * Forwards this process's standard input and signals to a remote command. If the command has a
 * terminal, it also gets size changes and every key, including Ctrl-C. A second signal terminates
 * this process.
 */
export class OwnInput implements Disposable {
  readonly input: AsyncIterable<RawExecInput> = {
    // Iteration starts once the command runs. Until then, Ctrl-C terminates this process.
    [Symbol.asyncIterator]: () => {
      this.#begin();
      return this.#pieces[Symbol.asyncIterator]();
    },
  };
  readonly #pieces = new PassThrough({ objectMode: true, highWaterMark: WAITING_MAX });
  readonly #stdin = standardInput();
  readonly #hasTerminal: boolean;
  readonly #forwardsSignals: boolean;
  #isAsked = false;

  constructor(options: { readonly hasTerminal: boolean; readonly forwardsSignals?: boolean }) {
    this.#hasTerminal = options.hasTerminal;
    this.#forwardsSignals = options.forwardsSignals ?? true;
  }

  [Symbol.dispose](): void {
    const { stdin, stdout } = process;
    if (this.#pieces.destroyed && this.#stdin.destroyed) return;
    if (this.#hasTerminal) stdin.setRawMode(false);
    stdout.off("resize", this.#resize);
    for (const signal of SIGNALS) process.off(signal, this.#pass);
    this.#pieces.destroy();
    // An open standard input would keep this process alive.
    this.#stdin.off("data", this.#read).off("end", this.#end).destroy();
  }

  #begin(): void {
    if (this.#pieces.destroyed) return;
    const { stdin, stdout } = process;
    if (this.#hasTerminal) {
      stdin.setRawMode(true);
      // Node's raw mode still turns LF into CR LF, but full-screen programs expect LF only to move
      // down.
      spawnSync("stty", ["-opost"], { stdio: ["inherit", "ignore", "ignore"] });
      stdout.on("resize", this.#resize);
    }
    this.#stdin.on("data", this.#read).once("end", this.#end).on("error", this.#fail);
    this.#pieces.on("drain", () => this.#stdin.resume());
    for (const signal of this.#forwardsSignals ? SIGNALS : []) process.on(signal, this.#pass);
  }

  #send(piece: RawExecInput): boolean {
    return this.#pieces.writable && this.#pieces.write(piece);
  }

  readonly #read = (data: Buffer): void => {
    if (!this.#send({ type: "input", data })) this.#stdin.pause();
  };

  readonly #fail = ({ message }: Error): void => {
    this.#pieces.destroy(new CliError(`cannot read standard input: ${message}`));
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
