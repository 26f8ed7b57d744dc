import { once } from "node:events";
import { anySignal, sleep } from "@flotilla/internal";
import { NodeError } from "../../../errors.js";
import { toJobError } from "../../../job-error.js";
import { withLimit } from "../../../limited.js";
import { nameOfMachine } from "../../../state/roster.js";
import type { FeatureContext } from "../../feature.js";
import { type AskMachine, type Operation, type Report, SESSION_MS } from "../protocol.js";
import { type CheckpointRecord, DATA_CAPABILITY, machinesOf } from "../records.js";

/** The parts of the daemon that direct machines. */
export interface LockstepOptions extends Pick<FeatureContext, "view" | "log"> {
  readonly ask: AskMachine;
  /** A monotonic clock in milliseconds. */
  readonly now: () => number;
}

const RENEW_MS = SESSION_MS / 5;
const JOB_POLL_MS = 250;
/** How long jobs may take to finish. */
const JOB_WAIT_MS = 10 * 60_000;
/** The codes of a request that got no answer. */
const SILENT = /unreachable|unavailable|timeout|uncertain/;

/** Takes the machines of one attempt through its requests together. Disposing of it ends the renewals. */
export class Lockstep implements Disposable {
  /** Aborts once a session is lost, or the record is no longer `taking`. */
  readonly signal: AbortSignal;
  readonly #abort = new AbortController();
  readonly #options: LockstepOptions;
  readonly #id: string;
  readonly #record: CheckpointRecord;

  constructor(
    options: LockstepOptions,
    id: string,
    record: CheckpointRecord,
    signal?: AbortSignal,
  ) {
    this.#options = options;
    this.#id = id;
    this.#record = record;
    this.signal = anySignal([signal, this.#abort.signal]);
  }

  /** Sends `prepare`, and keeps the sessions open from then on. The record must be in the store. */
  open(): Promise<Map<string, Report>> {
    const prepared = this.all("prepare");
    void this.#renew();
    return prepared;
  }

  /** Has the machines check that the data exists and fits. An earlier release does so in `prepare`. */
  async check(): Promise<void> {
    const current = this.#currentMachines();
    const older = machinesOf(this.#record).filter((machine) => !current.includes(machine));
    await Promise.all([this.all("check", current), this.all("prepare", older)]);
  }

  /** Sends a request to machines, and returns their answers by machine. Rejects if one fails. */
  async all(
    operation: Operation,
    machines: readonly string[] = machinesOf(this.#record),
  ): Promise<Map<string, Report>> {
    const { signal } = this;
    signal.throwIfAborted();
    const answers = machines.map(async (machine) => {
      const report = await askMachine(
        this.#options,
        machine,
        operation,
        this.#id,
        this.#record,
        signal,
      );
      return [machine, report] as const;
    });
    const done = new AbortController();
    const aborted = once(signal, "abort", done).then(() => Promise.reject(signal.reason));
    return new Map(await Promise.race([Promise.all(answers), aborted]).finally(() => done.abort()));
  }

  /**
   * Resolves once no machine has a job that uses the data, so that no writer is down while another
   * machine waits. `onChange` gets the jobs whenever they differ. A machine of an earlier release is not
   * asked: it waits for its own jobs in `stop`.
   */
  async awaitJobs(onChange: (jobs: string[]) => Promise<void>): Promise<void> {
    const { now } = this.#options;
    const machines = this.#currentMachines();
    const deadline = now() + JOB_WAIT_MS;
    for (let shown = ""; ; await sleep(JOB_POLL_MS, this.signal)) {
      const reports = await this.all("quiesce", machines);
      const jobs = [...reports.values()].flatMap((report) => report.jobs ?? []).sort();
      if (jobs.join() !== shown) await onChange(jobs);
      shown = jobs.join();
      if (jobs.length === 0) return;
      if (now() < deadline) continue;
      throw new NodeError("failed", `${jobs[0]} is still running`, {
        hint: "stop it or let it finish, and run the command again",
      });
    }
  }

  [Symbol.dispose](): void {
    this.#abort.abort();
  }

  #currentMachines(): string[] {
    const { machines } = this.#options.view;
    return machinesOf(this.#record).filter((machine) =>
      machines.get(machine)?.value.capabilities?.includes(DATA_CAPABILITY),
    );
  }

  async #renew(): Promise<void> {
    const { view } = this.#options;
    const { signal } = this;
    try {
      for (await sleep(RENEW_MS, signal); !signal.aborted; await sleep(RENEW_MS, signal)) {
        const isTaking = view.records.checkpoint.get(this.#id)?.value.state === "taking";
        if (!isTaking || !view.connected) throw new Error("it was interrupted");
        const gone = machinesOf(this.#record).find((machine) => !view.machines.has(machine));
        if (gone) throw lost(nameOfMachine(view, gone));
        await this.all("renew");
      }
    } catch (error) {
      this.#abort.abort(error);
    }
  }
}

/** Sends one request. Rejects with a NodeError that names the machine. */
export function askMachine(
  { ask, view, log }: LockstepOptions,
  ...request: Parameters<AskMachine>
): Promise<Report> {
  const [machine, operation, id, record, signal] = request;
  const { project } = record;
  if (!["check", "renew", "quiesce"].includes(operation)) {
    log.info({ project, id, machine }, `checkpoint step: ${operation}`);
  }
  // A machine that has lost power leaves its connections open.
  const answer =
    operation === "renew"
      ? withLimit(signal, SESSION_MS, (limit) => ask(machine, operation, id, record, limit))
      : ask(...request);
  return answer.catch((error: unknown) => {
    const { code, message, hint } = toJobError(error);
    const name = nameOfMachine(view, machine);
    const isTimeout = (error as Error).name === "TimeoutError";
    if (SILENT.test(code) || isTimeout || !view.machines.has(machine)) throw lost(name);
    throw new NodeError("failed", `on ${name}: ${message}`, hint ? { hint } : {});
  });
}

function lost(machine: string): NodeError {
  const hint = `run the command again once flotilla machine ls shows ${machine} as up`;
  return new NodeError("failed", `${machine} is down or does not answer`, { hint });
}
