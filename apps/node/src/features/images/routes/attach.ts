import { constants } from "node:os";
import type { RawExecInput, RunResult } from "@flotilla/client";
import { sleep } from "@flotilla/internal";
import type { LocalSupervisor, UnitStatus } from "@flotilla/supervisor";
import { shellExitCode } from "@flotilla/supervisor/internal";
import {
  type CommandStreams,
  forwardInput,
  forwardOutput,
  openStreams,
} from "../../../api/exec/streams.js";
import type { Containers } from "../containers.js";
import type { MachineHandlers } from "../machine-jobs.js";

/** The parts that a one-off container's machine needs. */
export interface AttachOptions {
  readonly supervisor: Pick<LocalSupervisor, "onChange" | "journal" | "control" | "peek">;
  readonly containers: Pick<Containers, "streams">;
  readonly machineId: string;
  /** Holds the pipes. Only the daemon's user can enter it. */
  readonly directory: string;
}

/** Docker's exit code for a container that could not be started. */
const NOT_STARTED = 125;
const POLL_MS = 20;

/** Connects callers to the one-off containers of this machine. */
export class Attachments {
  readonly #options: AttachOptions;
  /** The interactive runs that have not been given their input yet. */
  readonly #waiting = new Map<string, { streams: CommandStreams; ended: AbortSignal }>();

  constructor(options: AttachOptions) {
    this.#options = options;
  }

  /**
   * Streams a unit's next run. The output passes through pipes, because the journal keeps only lines
   * of text and drops floods. A slow reader slows the container down.
   */
  readonly attach: MachineHandlers["attach"] = async (request, { signal, onProgress }) => {
    const { supervisor, containers, machineId, directory } = this.#options;
    const { unit, interactive = false } = request;
    using streams = await openStreams(request, interactive, directory, this.#sender(unit));
    const { stdout = "/dev/null", stderr = "/dev/null", ...input } = streams.given;
    const sinceMs = Date.now();
    const forwarded = forwardOutput(streams, ({ stream, data }) =>
      onProgress?.({ type: "data", stream, data: Buffer.from(data).toString("base64") }),
    );
    // A failure is reported once the run has ended.
    forwarded.catch(() => {});
    const ended = new AbortController();
    containers.streams.set(unit, { output: { stdout, stderr }, input });
    if (interactive) this.#waiting.set(unit, { streams, ended: ended.signal });
    try {
      const [status] = await Promise.all([
        untilEnded(supervisor, unit, signal),
        onProgress?.({ type: "attached", machine: machineId }),
      ]);
      ended.abort();
      streams.release();
      // The output of a terminal ends when its last user closes it, and it may never have had one.
      if (input.terminal) streams.finish();
      await forwarded;
      return await resultOf(status, supervisor, sinceMs);
    } finally {
      ended.abort();
      containers.streams.delete(unit);
      this.#waiting.delete(unit);
    }
  };

  /** Passes input to an interactive run until either ends. Does nothing if the run is over. */
  async feed(unit: string, input: AsyncIterable<RawExecInput>): Promise<void> {
    const waiting = this.#waiting.get(unit);
    if (waiting === undefined) return;
    this.#waiting.delete(unit);
    const { streams, ended } = waiting;
    // Signals, and keys that send one, need a process.
    while (!ended.aborted && !this.#options.supervisor.peek?.(unit)?.mainPid) {
      await sleep(POLL_MS, ended);
    }
    await forwardInput(input, streams, this.#sender(unit)).catch((error: unknown) => {
      if (!ended.aborted) throw error;
    });
  }

  #sender(unit: string): (signal: string) => void {
    // An interrupted run must end, also if its program has no handler.
    return (signal) => void this.#options.supervisor.control?.(unit)?.signal(signal, "kill");
  }
}

function untilEnded(
  supervisor: AttachOptions["supervisor"],
  unit: string,
  signal: AbortSignal | undefined,
): Promise<UnitStatus> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    let hasStarted = false;
    const stop = supervisor.onChange((status) => {
      if (status.name !== unit) return;
      if (status.active === "activating" || status.active === "deactivating") hasStarted = true;
      else if (hasStarted || status.active === "failed") {
        stop();
        resolve(status);
      }
    });
    signal?.addEventListener("abort", () => {
      stop();
      reject(signal.reason);
    });
  });
}

async function resultOf(
  { name: unit, exitCode, exitSignal, result, statusText }: UnitStatus,
  supervisor: AttachOptions["supervisor"],
  sinceMs: number,
): Promise<RunResult> {
  if (exitSignal !== undefined) {
    const number = constants.signals[exitSignal as NodeJS.Signals] ?? 0;
    const reason = result === "oom-kill" ? "the container ran out of memory" : undefined;
    return { unit, exitCode: 128 + number, ...(reason && { reason }) };
  }
  // The supervisor reports a command that cannot be executed with a status of 200 or more.
  if (exitCode !== undefined && exitCode < 200) return { unit, exitCode };
  const notes: string[] = [];
  for await (const { source, message } of supervisor.journal(unit, { sinceMs })) {
    if (source === "supervisor") notes.push(message);
  }
  const failure = notes.find((line) => line.startsWith("Failed at step "));
  if (exitCode !== undefined && failure === undefined) return { unit, exitCode };
  return {
    unit,
    exitCode: failure?.startsWith("Failed at step EXEC ") ? shellExitCode(failure) : NOT_STARTED,
    reason: failure ?? (statusText || `the container did not start: ${notes.join("; ")}`),
  };
}
