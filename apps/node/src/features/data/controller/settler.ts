import { backgroundTask } from "../../../background-task.js";
import { claimsOn, operationsOf } from "../../../state/data/claims.js";
import { downMachines } from "../../../state/membership/roster.js";
import { type CheckpointRecord, isOfLiveProject, machinesOf } from "../records.js";
import type { CheckpointWriter } from "./checkpoint-writer.js";
import { withKeptFiles } from "./kept-files.js";
import { askMachine, type LockstepOptions } from "./lockstep.js";

const RETRY_MS = 5_000;
const POLL_MS = 1_000;

/**
 * Completes the work that checkpoint records leave for machines. To settle a record, a machine
 * installs the staged data if it was committed and deletes it otherwise, and deletes the parts of a
 * discarded checkpoint. The leader then removes that work from the record.
 */
export class Settler {
  readonly #options: LockstepOptions;
  readonly #writer: CheckpointWriter;
  /** The requests in progress, by `ID/MACHINE`. */
  readonly #settling = new Map<string, Promise<void>>();
  /** When each failed request may be repeated, by `ID/MACHINE`. */
  readonly #retryAt = new Map<string, number>();

  constructor(options: LockstepOptions, writer: CheckpointWriter) {
    this.#options = options;
    this.#writer = writer;
  }

  /**
   * Discards abandoned checkpoints, and starts to settle all records. While work remains, it returns
   * the delay until the next call, in milliseconds.
   */
  async run(term: number): Promise<number | undefined> {
    const { view, now } = this.#options;
    for (const [key, retryAt] of this.#retryAt) {
      if (retryAt <= now()) this.#retryAt.delete(key);
    }

    for (const id of [...view.records.checkpoint.keys()]) {
      const record = view.records.checkpoint.get(id)?.value;
      if (record && this.#isAbandoned(id, record, term)) await this.#writer.discard(id, term);
      for (const machine of this.#machinesWithWork(id)) this.#settleInBackground(id, machine, term);
    }

    const hasWork = this.#settling.size > 0 || this.#retryAt.size > 0;
    return hasWork ? POLL_MS : undefined;
  }

  /**
   * Settles the project's earlier records on the machines of a new attempt. Their leftovers would
   * otherwise become part of the new checkpoint, or undo its restore.
   */
  async settleBefore(attempt: CheckpointRecord): Promise<void> {
    const { project, deployment, term } = attempt;
    const records = this.#options.view.records.checkpoint;
    for (const id of [...records.keys()]) {
      const earlier = records.get(id)?.value;
      if (earlier?.project !== project) continue;

      const isSuperseded = earlier.state === "taking" && earlier.deployment === deployment;
      if (isSuperseded || this.#isAbandoned(id, earlier, term)) {
        await this.#writer.discard(id, term);
      }
      for (const machine of this.#machinesWithWork(id)) {
        if (machinesOf(attempt).includes(machine)) await this.#settle(id, machine, term);
      }
    }
  }

  /** Checks whether a record has outlived its project, or the operation that was taking it. */
  #isAbandoned(id: string, record: CheckpointRecord, term: number): boolean {
    const { view } = this.#options;
    switch (record.state) {
      case "discarded":
        return false;
      case "ready": {
        if (isOfLiveProject(view, record) || !view.canReadAll()) return false;
        return claimsOn(view, `checkpoint:${id}`).length === 0;
      }
      case "taking": {
        // A restore survives a change of leader: the manager that got its request directs it.
        if (record.restore === undefined && record.term !== term) return true;
        const holder = record.restore?.holder ?? holderOfDeployment(record.deployment);
        return !operationsOf(view).some((claim) => claim.holder === holder);
      }
    }
  }

  /** Lists the machines that have yet to settle a record, except those that are down. */
  #machinesWithWork(id: string): string[] {
    const { view } = this.#options;
    const record = view.records.checkpoint.get(id)?.value;
    if (record === undefined || record.state === "taking") return [];
    if (record.state === "ready" && record.staged === undefined) return [];

    const partsToDelete = record.state === "discarded" ? record.parts : [];
    const machines = machinesOf({ ...record, parts: partsToDelete });
    // A machine that is neither up nor down counts as removed, and its work is given up.
    if (!view.canReadAll("machine", "member", "roster")) {
      return machines.filter((machine) => view.machines.has(machine));
    }
    const down = downMachines(view).map((machine) => machine.id);
    return machines.filter((machine) => !down.includes(machine));
  }

  /** Starts a request, unless one is in progress or has failed within {@link RETRY_MS}. */
  #settleInBackground(id: string, machine: string, term: number): void {
    const { now, log } = this.#options;
    const key = `${id}/${machine}`;
    if (this.#retryAt.has(key) || this.#settling.has(key)) return;

    const task = backgroundTask(log, `settle the checkpoint ${id} on machine ${machine}`);
    this.#settle(id, machine, term).then(task.succeeded, (error: unknown) => {
      this.#retryAt.set(key, now() + RETRY_MS);
      task.failed(error);
    });
  }

  /** Has a machine settle a record. Concurrent callers share one request. */
  #settle(id: string, machine: string, term: number): Promise<void> {
    const key = `${id}/${machine}`;
    const inProgress = this.#settling.get(key);
    if (inProgress !== undefined) return inProgress;

    const request = this.#request(id, machine, term).finally(() => this.#settling.delete(key));
    this.#settling.set(key, request);
    return request;
  }

  /** Sends `settle` to a machine, and then removes the machine's work from the record. */
  async #request(id: string, machine: string, term: number): Promise<void> {
    const { view } = this.#options;
    const sent = view.records.checkpoint.get(id)?.value;
    if (sent === undefined) return;

    // A machine that was removed from the cluster never answers.
    const { signal } = new AbortController();
    const report = view.machines.has(machine)
      ? await askMachine(this.#options, machine, "settle", id, sent, signal)
      : {};

    // The record may have been discarded since. The machine has then not deleted its parts yet.
    const arePartsDeleted = sent.state === "discarded";
    await this.#writer.update(id, term, (record) =>
      withoutWorkOf(machine, withKeptFiles(record, machine, report), arePartsDeleted),
    );
  }
}

/** Returns the holder of the claims of the deployment `PROJECT/ID`. */
export function holderOfDeployment(deployment: string): string {
  return `deployment ${deployment}`;
}

/** Removes a machine's targets and deleted parts from a record. Returns undefined if nothing remains. */
function withoutWorkOf(
  machine: string,
  { staged, ...record }: CheckpointRecord,
  arePartsDeleted: boolean,
): CheckpointRecord | undefined {
  const parts = arePartsDeleted
    ? record.parts.filter((part) => part.machine !== machine)
    : record.parts;
  const targets = staged?.targets.filter(({ source }) => source.machine !== machine) ?? [];

  if (staged && targets.length > 0) return { ...record, parts, staged: { ...staged, targets } };
  return parts.length > 0 ? { ...record, parts } : undefined;
}
