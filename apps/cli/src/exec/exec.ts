import { constants } from "node:os";
import { ClientError, type PostExec } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { getMachine } from "../cluster/find-machine.js";
import type { Context } from "../command-context.js";
import { CliError, Exit } from "../errors.js";
import { writeStandard } from "../standard-streams.js";
import { OwnInput, terminalOption } from "./own-input.js";

/** A runtime's error message is within this much of the output. */
const REASON_BYTES = 4_096;
const BACKGROUND_WARNING = `flotilla: the command left a background process, whose further output is lost
hint: redirect that output, as in: program >/tmp/log 2>&1 &`;

/** Options of `flotilla exec`. */
export interface ExecOptions {
  readonly machine?: string;
  readonly interactive?: boolean;
  readonly tty?: boolean;
  /** Only for a container. */
  readonly process?: Pick<PostExec, "user" | "environment" | "workingDirectory">;
}

/** Runs a command in a unit, and exits with its code. */
export async function exec(
  { api, note, warn }: Context,
  unit: string,
  argv: readonly string[],
  { machine, interactive = false, tty = false, process: settings }: ExecOptions,
): Promise<void> {
  const body: PostExec = {
    argv,
    ...settings,
    ...terminalOption(tty, interactive),
    ...(machine === undefined ? {} : { machine: (await getMachine(api, machine)).id }),
  };
  using own = interactive ? new OwnInput({ hasTerminal: tty }) : undefined;
  let first = "";
  for await (const piece of untilLost(api.execRaw(unit, body, own))) {
    if (piece.type === "output") {
      const { stream, data } = piece;
      if (first.length < REASON_BYTES) first += Buffer.from(data.subarray(0, REASON_BYTES));
      await writeStandard(stream, data);
      continue;
    }
    own?.[Symbol.dispose]();
    if (piece.truncated) warn(harmless(BACKGROUND_WARNING));
    // A container runtime prints the reason itself.
    if (piece.reason !== undefined && !first.includes(piece.reason))
      note(`flotilla: ${piece.reason}`);
    if (piece.signal !== undefined) throw new Exit(codeOf(piece.signal));
    if (piece.code !== 0) throw new Exit(piece.code ?? 1);
    return;
  }
  throw lostCommand("it was closed");
}

/** Explains a connection that breaks once the command has been sent. */
async function* untilLost<Piece>(output: AsyncIterable<Piece>): AsyncGenerator<Piece> {
  try {
    yield* output;
  } catch (error) {
    if (!ClientError.is(error)) throw error;
    const mayHaveRun = error.code === "uncertain" || error.reason === "connection-lost";
    throw mayHaveRun ? lostCommand(error.message) : error;
  }
}

/** A command belongs to its connection, so there is nothing to reconnect to. */
function lostCommand(cause: string): CliError {
  return new CliError(`lost the connection to the command, so its result is unknown: ${cause}`, {
    hint: "it has either finished, or its machine stops it; check its effects before you repeat it",
  });
}

/** Returns the shell's exit code for a process killed by this signal. */
function codeOf(signal: string): number {
  // The C library reserves the first two real-time signals, 32 and 33.
  const [, offset = ""] = /^SIGRTMIN\+?(\d*)$/.exec(signal) ?? [];
  return 128 + (constants.signals[signal as NodeJS.Signals] ?? 34 + Number(offset));
}
