import { chmod } from "node:fs/promises";
import { constants } from "node:os";
import type { RunResult } from "@flotilla/client";
import type { Supervisor, UnitStatus } from "@flotilla/supervisor";
import { shellExitCode } from "@flotilla/supervisor";
import { OutputPipe } from "../../../pipes.js";
import type { Containers } from "../containers.js";
import type { MachineHandlers } from "../machine-jobs.js";

/** The parts that a one-off container's machine needs. */
export interface AttachOptions {
  readonly supervisor: Pick<Supervisor, "onChange" | "journal">;
  readonly containers: Pick<Containers, "outputs">;
  readonly machineId: string;
  /** Holds the pipes. Only the daemon's user can enter it. */
  readonly directory: string;
}

/** Docker's exit code for a container that could not be started. */
const NOT_STARTED = 125;

/**
 * Returns the handler that streams a unit's next run. The output passes through pipes, because the
 * journal keeps only lines of text and drops floods. A slow reader slows the container down.
 */
export function attacher(options: AttachOptions): MachineHandlers["attach"] {
  const { supervisor, containers, machineId, directory } = options;
  return async ({ unit }, { signal, onProgress }) => {
    using stdout = await OutputPipe.create(directory);
    using stderr = await OutputPipe.create(directory);
    // The container's user may open /dev/stdout again.
    for (const { path } of [stdout, stderr]) await chmod(path, 0o666);
    const sinceMs = Date.now();
    const forward = async (stream: "stdout" | "stderr", pipe: OutputPipe): Promise<void> => {
      for await (const chunk of pipe.stream as AsyncIterable<Buffer>) {
        await onProgress?.({ type: "data", stream, data: chunk.toString("base64") });
      }
    };
    const forwarded = Promise.allSettled([forward("stdout", stdout), forward("stderr", stderr)]);
    containers.outputs.set(unit, { stdout: stdout.path, stderr: stderr.path });
    try {
      const [status] = await Promise.all([
        untilEnded(supervisor, unit, signal),
        onProgress?.({ type: "attached", machine: machineId }),
      ]);
      stdout.release();
      stderr.release();
      await forwarded;
      return await resultOf(status, supervisor, sinceMs);
    } finally {
      containers.outputs.delete(unit);
    }
  };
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
