import { messageOf, sleep } from "@flotilla/internal";
import { NodeError } from "../../errors.js";
import { withLimit } from "../../limited.js";
import { isServing } from "../../state/readiness.js";
import { encodeRecord, type Records } from "../../state/records.js";
import { fileOn } from "../../state/rollouts/file-on.js";
import type { Replacement } from "../../state/rollouts/replacements.js";
import { preparesItself, type Successor, successorsOn } from "../../state/rollouts/successors.js";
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
  /** The preparations by the names of their records, each with the revision that has asked for it. */
  readonly #running = new Map<string, { revision: number; cancel: AbortController }>();
  #version: number | undefined;

  constructor(options: SuccessorPreparerOptions) {
    this.#options = options;
    this.#stopListening = options.view.onChange(() => this.#follow());
    this.#follow();
  }

  /**
   * Throws NodeError if a unit serves, and could not start here again. A restart that no operation has
   * prepared is a request to this machine alone, and works without a quorum.
   */
  async prepareRestart(unit: string): Promise<void> {
    const { view, machineId, aheadHooks = [] } = this.#options;
    const content = fileOn(view, unit, machineId)?.content;
    if (content === undefined || !isServing(view.states.get(unit)?.get(machineId)?.value)) return;
    const asked = view.records.replacement.get(`${unit}/${machineId}`)?.value;
    if (asked?.cause === "restart" && asked.phase === "ready") return;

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
    for (const { cancel } of this.#running.values()) cancel.abort();
  }

  /** Begins the preparations of new requests, and aborts those of withdrawn ones. */
  #follow(): void {
    const { view, machineId, log } = this.#options;
    const version = view.versionOf("replacement", "replacementRequest", "machine");
    if (version === this.#version || view.isSaved) return;
    this.#version = version;

    // A shutdown may stop the old run early. The successor then still needs what is being fetched.
    const asked = new Map(successorsOn(view, machineId).map((one) => [one.name, one]));
    for (const [name, { revision, cancel }] of this.#running) {
      const present = asked.get(name);
      if (present?.revision === revision || present?.record.phase === "switching") continue;
      cancel.abort();
      this.#running.delete(name);
    }

    for (const [name, replacement] of asked) {
      const { unit, record, revision } = replacement;
      if (record.phase !== "preparing" || record.next === undefined) continue;
      if (this.#running.has(name) || !preparesItself(view, machineId)) continue;
      const cancel = new AbortController();
      this.#running.set(name, { revision, cancel });
      this.#prepare(replacement, record.next, cancel.signal).catch((error: unknown) => {
        if (cancel.signal.aborted) return;
        log.warn({ unit, reason: messageOf(error) }, "cannot report a preparation");
      });
    }
  }

  async #prepare(replacement: Replacement, next: Successor, signal: AbortSignal): Promise<void> {
    const { aheadHooks = [], log } = this.#options;
    const { unit, record } = replacement;
    const start = { unit, content: next.file.content, limitMs: next.limitMs, signal };
    const onlyImages = record.cause === "restore";
    const problem = await prepareAhead(aheadHooks, { ...start, onlyImages });
    if (problem) log.warn({ unit, reason: problem.message }, "cannot prepare a successor");
    const answer: Records["replacement"] =
      problem === undefined
        ? { ...record, phase: "ready" }
        : { ...record, phase: "refused", problem };

    for (const pauseMs of RETRY_MS) {
      try {
        return await this.#write(replacement, answer, signal);
      } catch {
        await sleep(pauseMs, signal);
      }
    }
    await this.#write(replacement, answer, signal);
  }

  async #write(
    { name, revision }: Replacement,
    answer: Records["replacement"],
    signal: AbortSignal,
  ): Promise<void> {
    const { store, keys, view } = this.#options;
    if (view.records.replacement.get(name)?.modRevision !== revision) return;
    const key = keys.of("replacement", name);
    const request = {
      compare: [unchanged(key, revision)],
      success: [putOp(key, encodeRecord("replacement", answer))],
    };
    // The view may show the answer before the write returns, and must not cancel it.
    signal.throwIfAborted();
    await withLimit(this.#closing.signal, WRITE_MS, (limit) =>
      store.txn(request, { signal: limit }),
    );
  }
}
