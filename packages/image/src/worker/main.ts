/** The entry point of worker threads. */

import { parentPort } from "node:worker_threads";
import { toImageError } from "../system/failures.js";
import { CHUNK_BYTES } from "../system/files.js";
import { type JobName, jobs } from "./jobs/index.js";
import {
  ABORTED,
  END_OF_INPUT,
  INPUT_FAILED,
  type JobContext,
  type JobMessage,
  type JobRequest,
  LENGTHS,
  PRODUCED,
  READY,
  SLOTS,
} from "./protocol.js";

function createContext(
  { control, ring }: JobRequest,
  send: (message: JobMessage) => void,
): JobContext {
  function throwIfAborted(): void {
    if (Atomics.load(control, ABORTED) === 1) throw new Error("the job was aborted");
  }
  function* input(): Generator<Buffer> {
    for (let consumed = 0; ; consumed++) {
      // The notification for a slot that was read without waiting can arrive during a later wait.
      while (Atomics.load(control, PRODUCED) === consumed) {
        Atomics.wait(control, PRODUCED, consumed);
      }
      throwIfAborted();
      const slot = consumed % SLOTS;
      const length = Atomics.load(control, LENGTHS + slot);
      if (length === END_OF_INPUT) return;
      if (length === INPUT_FAILED) throw new Error("the job's input failed");
      yield Buffer.from(ring, slot * CHUNK_BYTES, length);
      send({ type: "consumed" });
    }
  }
  function waitUntilReady(timeoutMs?: number): boolean {
    while (Atomics.load(control, READY) === 0) {
      if (Atomics.wait(control, READY, 0, timeoutMs) === "timed-out") return false;
    }
    throwIfAborted();
    return true;
  }
  const progress = (bytes: number): void => send({ type: "progress", bytes });
  return { input: input(), throwIfAborted, waitUntilReady, progress };
}

parentPort!.on("message", async (request: JobRequest) => {
  // A stream of a failed job can run once more. Its messages must not reach the next job.
  let ended = false;
  function send(message: JobMessage): void {
    if (!ended) parentPort!.postMessage(message);
  }
  try {
    const job = jobs[request.name as JobName];
    send({ type: "done", result: await job(request.args as never, createContext(request, send)) });
  } catch (error) {
    const { code, message, hint } = toImageError(error);
    send({ type: "failed", code, message, hint, reusable: true });
  } finally {
    ended = true;
  }
});
