import { messageOf, sleep } from "@flotilla/internal";
import { NodeError } from "../../errors.js";
import { withLimit } from "../../limited.js";
import { isServing } from "../../state/readiness.js";
import { encodeRecord, type Records } from "../../state/records.js";
import { fileOn } from "../../state/rollouts/file-on.js";
import { type Successor, successorsOn } from "../../state/rollouts/successors.js";
import { putOp, unchanged } from "../../state/writes/registry.js";
import type { UnitContext } from "../unit-context.js";
import { prepareAhead } from "./prepare-ahead.js";

/** The dependencies of {@link SuccessorPreparer}. */
export type SuccessorPreparerOptions = Pick<
  UnitContext,
  "store" | "keys" | "view" | "machineId" | "aheadHooks" | "log"
>;

/** The request for a restart also has to stop and start the unit within its timeout. */
const RESTART_MS = 60_000;
const WRITE_MS = 5_000;
/** The pauses before an answer is written again. After the last, the leader's limit applies. */
const RETRY_MS = [250, 1_000, 4_000, 15_000, 30_000];

/** Prepares the successors that are to run on this machine, and answers for each. */
export class SuccessorPreparer implements Disposable {
  readonly #options: SuccessorPreparerOptions;
  readonly #stopListening: () => void;
  readonly #closing = new AbortController();
  /** The preparations of the open requests, by the name and the revision of their records. */
  readonly #running = new Map<string, AbortController>();
  #version: number | undefined;

  constructor(options: SuccessorPreparerOptions) {
    this.#options = options;
    this.#stopListening = options.view.onChange(() => this.#follow());
    this.#follow();
  }

  /**
   * Throws NodeError if a unit serves, and could not start here again. A restart stays on its machine,
   * so it needs no record, and works without a quorum.
   */
  async prepareRestart(unit: string): Promise<void> {
    const { view, machineId, aheadHooks = [] } = this.#options;
    const content = fileOn(view, unit, machineId)?.content;
    if (content === undefined || !isServing(view.states.get(unit)?.get(machineId)?.value)) return;

    const start = { unit, content, limitMs: RESTART_MS, signal: this.#closing.signal };
    const problem = await prepareAhead(aheadHooks, start);
    if (problem === undefined) return;
    throw new NodeError("unit-differs", `${unit} could not start again: ${problem.message}`, {
      reason: "unprepared",
      hint: "it was left running; fix that, and restart it again",
    });
  }

  /** Abandons the preparations. The next daemon finds their records. */
  [Symbol.dispose](): void {
    this.#stopListening();
    this.#closing.abort();
    for (const preparation of this.#running.values()) preparation.abort();
  }

  /** Begins the preparations of new requests, and aborts those of withdrawn ones. */
  #follow(): void {
    const { view, machineId, log } = this.#options;
    const version = view.versionOf("successor");
    if (version === this.#version || view.isSaved) return;
    this.#version = version;

    const asked = successorsOn(view, machineId).filter(
      ({ record }) => record.phase === "preparing",
    );
    const open = new Map(asked.map((one) => [`${one.name} ${one.revision}`, one]));
    for (const [key, preparation] of this.#running) {
      if (open.has(key)) continue;
      preparation.abort();
      this.#running.delete(key);
    }
    for (const [key, successor] of open) {
      if (this.#running.has(key)) continue;
      const preparation = new AbortController();
      this.#running.set(key, preparation);
      this.#prepare(successor, preparation.signal).catch((error: unknown) => {
        if (preparation.signal.aborted) return;
        log.warn({ unit: successor.unit, reason: messageOf(error) }, "cannot report a preparation");
      });
    }
  }

  async #prepare(successor: Successor, signal: AbortSignal): Promise<void> {
    const { aheadHooks = [] } = this.#options;
    const { unit, record } = successor;
    const { file, limitMs } = record;
    const problem = await prepareAhead(aheadHooks, {
      unit,
      content: file.content,
      limitMs,
      signal,
    });
    const answer: Records["successor"] =
      problem === undefined
        ? { ...record, phase: "ready" }
        : { ...record, phase: "refused", problem };

    for (const pauseMs of RETRY_MS) {
      try {
        return await this.#write(successor, answer, signal);
      } catch {
        await sleep(pauseMs, signal);
      }
    }
    await this.#write(successor, answer, signal);
  }

  async #write(
    { name, revision }: Successor,
    answer: Records["successor"],
    signal: AbortSignal,
  ): Promise<void> {
    const { store, keys } = this.#options;
    const key = keys.of("successor", name);
    const request = {
      compare: [unchanged(key, revision)],
      success: [putOp(key, encodeRecord("successor", answer))],
    };
    // The view may show the answer before the write returns, and must not cancel it.
    signal.throwIfAborted();
    await withLimit(this.#closing.signal, WRITE_MS, (limit) =>
      store.txn(request, { signal: limit }),
    );
  }
}
