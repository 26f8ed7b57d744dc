import { constants } from "node:os";
import { markPromiseAsHandled } from "node:util";
import type { RawExecInput, RunProgress, RunResult } from "@flotilla/client";
import { sleep } from "@flotilla/internal";
import type { LocalSupervisor, UnitStatus } from "@flotilla/supervisor";
import { shellExitCode } from "@flotilla/supervisor/internal";
import {
  type CommandStreams,
  forwardInput,
  forwardOutput,
  openStreams,
} from "../../../api/exec/streams.js";
import { JobError } from "../../../job-error.js";
import type { Containers } from "../containers.js";
import type { JobOptions } from "../jobs.js";
import type { MachineHandlers } from "../machine-jobs.js";
import { RunOutput } from "./run-output.js";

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
/** A run whose client has not returned for this long loses its pipes. An ended one is kept as long. */
const RETURN_MS = 120_000;
/** The ended runs that are kept, each with its last output. */
const ENDED_MAX = 8;

/** A run, which outlasts the connection of its client. */
interface Run {
  readonly streams: CommandStreams;
  readonly output: RunOutput;
  readonly result: Promise<RunResult>;
  /** Aborts when the container has exited. */
  readonly ended: AbortSignal;
  /** Gives the run up. */
  readonly abandon: AbortController;
  /** Absent if the run takes no input, or has got all of it. */
  input?: { bytes: number; isAwaited: boolean } | undefined;
  clients: number;
  expiry?: NodeJS.Timeout;
}

/** Connects callers to the one-off containers of this machine. */
export class Attachments {
  readonly #options: AttachOptions;
  readonly #runs = new Map<string, Run>();

  constructor(options: AttachOptions) {
    this.#options = options;
  }

  /**
   * Streams a unit's next run. The output passes through pipes, because the journal keeps only lines
   * of text and drops floods. A slow reader slows the container down.
   */
  readonly attach: MachineHandlers["attach"] = async (request, job) => {
    const { machineId, directory } = this.#options;
    const { unit, interactive = false } = request;
    const streams = await openStreams(request, interactive, directory, this.#sender(unit));
    const run = this.#begin(unit, streams, interactive);
    return this.#follow(unit, run, { type: "attached", machine: machineId }, 0, job);
  };

  /** Continues the stream of a run for a client that has lost its connection. */
  readonly reattach: MachineHandlers["reattach"] = async ({ unit, received }, job) => {
    const run = this.#runs.get(unit);
    if (run === undefined) {
      throw new JobError("not-found", "its machine no longer has its output and its result");
    }
    if (run.input) run.input = { bytes: run.input.bytes, isAwaited: true };
    const inputBytes = run.ended.aborted ? undefined : run.input?.bytes;
    const event = { type: "reattached", ...(inputBytes !== undefined && { inputBytes }) } as const;
    return this.#follow(unit, run, event, received, job);
  };

  /** Passes input to an interactive run until either ends. Does nothing if the run is over. */
  async feed(unit: string, pieces: AsyncIterable<RawExecInput>): Promise<void> {
    const run = this.#runs.get(unit);
    const input = run?.input;
    if (run === undefined || !input?.isAwaited || run.ended.aborted) return;
    input.isAwaited = false;
    const { streams, ended } = run;

    async function* counted(): AsyncGenerator<RawExecInput> {
      for await (const piece of pieces) {
        // The client has been told how much has arrived, and sends the rest on its new connection.
        if (run!.input !== input) break;
        if (piece.type === "input") input!.bytes += piece.data.length;
        yield piece;
      }
      if (run!.input !== input) throw new JobError("failed", "another client has attached");
      run!.input = undefined;
    }

    // Signals, and keys that send one, need a process.
    while (!ended.aborted && !this.#options.supervisor.peek?.(unit)?.mainPid) {
      await sleep(POLL_MS, ended);
    }
    await forwardInput(counted(), streams, this.#sender(unit)).catch((error: unknown) => {
      if (!ended.aborted) throw error;
    });
  }

  /** Gives the unit's next run these streams, and forwards its output until it has ended. */
  #begin(unit: string, streams: CommandStreams, interactive: boolean): Run {
    const { supervisor, containers } = this.#options;
    const { stdout = "/dev/null", stderr = "/dev/null", ...input } = streams.given;
    const given = { output: { stdout, stderr }, input };
    const output = new RunOutput();
    const ended = new AbortController();
    const abandon = new AbortController();
    this.#forget(unit);
    containers.streams.set(unit, given);
    ended.signal.addEventListener("abort", () => {
      if (containers.streams.get(unit) === given) containers.streams.delete(unit);
    });

    const untilResult = async (): Promise<RunResult> => {
      using _streams = streams;
      const sinceMs = Date.now();
      const forwarded = forwardOutput(streams, ({ stream, data }) =>
        output.write({ type: "data", stream, data: Buffer.from(data).toString("base64") }),
      );
      // A failure is reported once the run has ended.
      markPromiseAsHandled(forwarded);
      try {
        const status = await untilEnded(supervisor, unit, abandon.signal);
        ended.abort();
        streams.release();
        // The output of a terminal ends when its last user closes it, and it may never have had one.
        if (input.terminal) streams.finish();
        await forwarded;
        return await resultOf(status, supervisor, sinceMs);
      } finally {
        ended.abort();
        output.close();
      }
    };

    const result = untilResult();
    markPromiseAsHandled(result);
    const run: Run = { streams, output, result, ended: ended.signal, abandon, clients: 0 };
    if (interactive) run.input = { bytes: 0, isAwaited: true };
    this.#runs.set(unit, run);
    return run;
  }

  /** Streams a run to one client, after the event that greets it. */
  async #follow(
    unit: string,
    run: Run,
    greeting: RunProgress,
    received: number,
    { signal, onProgress }: JobOptions,
  ): Promise<RunResult> {
    run.clients++;
    clearTimeout(run.expiry);
    try {
      await onProgress?.(greeting);
      await run.output.read(received, (piece) => onProgress?.(piece), signal);
      return await run.result;
    } finally {
      run.clients--;
      if (run.clients === 0 && this.#runs.get(unit) === run) this.#awaitReturn(unit, run);
    }
  }

  /** Keeps a run for a while. Even one that has ended may be asked for, if its last lines were lost. */
  #awaitReturn(unit: string, run: Run): void {
    // If it has not begun, a start by another command must not get its pipes.
    const { active = "inactive" } = this.#options.supervisor.peek?.(unit) ?? {};
    if (active === "inactive" && !run.ended.aborted) {
      this.#forget(unit);
      return;
    }

    run.expiry = setTimeout(() => this.#forget(unit), RETURN_MS).unref();
    const ended = [...this.#runs].filter(([, each]) => each.ended.aborted && each.clients === 0);
    for (const [name] of ended.slice(0, -ENDED_MAX)) this.#forget(name);
  }

  #forget(unit: string): void {
    const run = this.#runs.get(unit);
    this.#runs.delete(unit);
    clearTimeout(run?.expiry);
    run?.abandon.abort(new JobError("failed", "its client has not returned"));
    run?.output.close();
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
