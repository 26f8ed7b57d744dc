import { addAbortSignal } from "node:stream";
import { pipeline } from "node:stream/promises";
import { messageOf } from "@flotilla/internal";
import { bodyOf, streamJob } from "../../../api/job-stream.js";
import { numberOption } from "../../../api/query.js";
import type { Call, Router } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { copyOf, type Snapshot, type SnapshotPool, startProgram } from "../../volumes/index.js";
import type { StandbyContext } from "../context.js";
import { SNAPSHOT_GROUP } from "../records.js";
import { neededSnapshots, refusalOf } from "../rules.js";
import { stateOf } from "../state.js";
import type { SnapshotKeeper } from "./keeper.js";

/** The path below which a standby receives snapshots. */
export const SNAPSHOTS_PATH = "/flotilla/v1/local/standby" as const;

/** The pool is grown after so many bytes, so that it always has room for the next ones. */
const SPACE_STEP_BYTES = 64 << 20;

/** Receives the snapshots of the volumes whose standby this machine is. */
export class Receiver {
  readonly #context: StandbyContext;
  readonly #keeper: SnapshotKeeper;
  /** By volume, the last work on its snapshots. */
  readonly #turns = new Map<string, { abort: AbortController; done: Promise<unknown> }>();

  constructor(context: StandbyContext, keeper: SnapshotKeeper) {
    this.#context = context;
    this.#keeper = keeper;
  }

  addRoutes(router: Router): void {
    const { pool } = this.#context.volumes;
    const workers = { workers: true };
    router
      .on(
        `GET ${SNAPSHOTS_PATH}/:name/:id`,
        async (call) => {
          const snapshot = await this.#admit(call);
          await streamJob(call.response, () => pool.isComplete(snapshot));
        },
        workers,
      )
      .on(
        `PUT ${SNAPSHOTS_PATH}/:name/:id`,
        async (call) => {
          const snapshot = await this.#admit(call);
          await streamJob(call.response, () =>
            this.exclusively(snapshot.name, (signal) => this.#receive(call, snapshot, signal)),
          );
        },
        workers,
      );
  }

  /** Runs work on a volume's snapshots. It aborts the transfer in progress, whose sender may be gone. */
  exclusively<T>(name: string, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const previous = this.#turns.get(name);
    previous?.abort.abort();
    const abort = new AbortController();
    const result = (previous?.done ?? Promise.resolve()).then(() => work(abort.signal));
    const done = result
      .catch(() => undefined)
      .then(() => this.#turns.get(name)?.abort === abort && this.#turns.delete(name));
    this.#turns.set(name, { abort, done });
    return result;
  }

  async close(): Promise<void> {
    for (const { abort } of this.#turns.values()) abort.abort();
    await Promise.all([...this.#turns.values()].map(({ done }) => done));
  }

  async #admit(call: Call): Promise<Snapshot> {
    const snapshot = { ...copyOf(call), group: SNAPSHOT_GROUP };
    await this.#context.view.reaches(numberOption(call.query, "revision") ?? 0);
    this.#check(call, snapshot.name);
    return snapshot;
  }

  /** Throws unless the caller is the primary of the current epoch. Returns the snapshots to keep. */
  #check(call: Call, name: string): string[] {
    const { view, machineId } = this.#context;
    const state = stateOf(view, name);
    const from = call.caller.machineId ?? state?.home.machine ?? "";
    const epoch = numberOption(call.query, "epoch") ?? -1;
    const refusal = state ? refusalOf(state, { from, to: machineId, epoch }) : "it is unknown";
    if (state !== undefined && refusal === undefined) return neededSnapshots(state);
    throw new NodeError("volume-conflict", `cannot receive volume ${name}: ${refusal}`);
  }

  async #receive(call: Call, snapshot: Snapshot, superseded: AbortSignal): Promise<void> {
    const { pool } = this.#context.volumes;
    const { name } = snapshot;
    const directory = await pool.directoryOf(name, SNAPSHOT_GROUP);
    await this.#keeper.settle(name);
    const held = await pool.list(SNAPSHOT_GROUP, name);
    const kept = [...this.#check(call, name), call.query.get("parent")];
    for (const one of held) if (!kept.includes(one.id)) await pool.delete(one);
    if (kept.includes(snapshot.id)) throw new NodeError("bad-request", "the snapshot exists");
    await pool.reserve(SPACE_STEP_BYTES);
    const signal = AbortSignal.any([superseded, call.signal]);
    // An aborted pipeline still waits for its next chunk, which a failed primary never sends.
    addAbortSignal(superseded, call.request);
    // btrfs trusts the stream, which may come from a worker.
    const receive = startProgram(["btrfs", "-q", "receive", "-e", "--chroot", directory], signal);
    receive.stdout.resume();
    try {
      const written = pipeline(withRoom(bodyOf(call.request), pool), receive.stdin, { signal });
      const [input, program] = await Promise.allSettled([written, receive.done]);
      // If btrfs fails first, the write fails with EPIPE, which says less.
      if (input.status === "rejected" && NodeError.is(input.reason)) throw input.reason;
      if (program.status === "rejected") {
        throw new Error(
          `btrfs receive: ${messageOf(program.reason).replace(/^Chroot to .*?; /, "")}`,
        );
      }
      if (!(await pool.isComplete(snapshot))) throw new Error("the stream was incomplete");
      await pool.btrfs("filesystem", "sync", directory);
    } catch (error) {
      await pool.delete(snapshot).catch(() => undefined);
      throw error;
    }
  }
}

async function* withRoom(
  stream: AsyncIterable<Uint8Array>,
  pool: SnapshotPool,
): AsyncGenerator<Uint8Array> {
  let unchecked = 0;
  for await (const chunk of stream) {
    unchecked += chunk.length;
    if (unchecked >= SPACE_STEP_BYTES) {
      unchecked = 0;
      await pool.reserve(4 * SPACE_STEP_BYTES);
    }
    yield chunk;
  }
}
