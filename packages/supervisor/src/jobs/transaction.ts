import { strict as assert } from "node:assert";
import type { ActiveState, JobMode } from "../types.js";
import type { DependencyGraph } from "./graph.js";
import { isDownOrLeaving, isRedundant, type JobType, mergeJobs } from "./job-type.js";
import { findOrderingCycle } from "./ordering.js";
import { RESTARTED_WITH, type Relation, STOPPED_WITH } from "./relations.js";

/** A job that a transaction asks for. */
export interface PlannedJob {
  readonly unit: string;
  readonly type: JobType;
  /** The request cannot succeed without this job. */
  readonly matters: boolean;
  /** The job was requested directly, not pulled in by a dependency. */
  readonly anchor: boolean;
}

/** A request and the state that it is planned against. */
export interface TransactionInput {
  readonly type: JobType;
  /** The units whose jobs are requested. */
  readonly units: readonly string[];
  readonly graph: DependencyGraph;
  /** Returns a unit's state. `builtin` units need no job, and `absent` ones are not loaded. */
  readonly stateOf: (unit: string) => ActiveState | "builtin" | "absent";
  /** Returns the unit's already queued job. */
  readonly jobOf: (unit: string) => JobType | undefined;
  /** If absent, every unit supports reloading. */
  readonly canReload?: (unit: string) => boolean;
  /** `replace` when absent. */
  readonly mode?: JobMode;
  /** Checks whether the unit's queued job must not be replaced by a conflicting one. */
  readonly isIrreversible?: (unit: string) => boolean;
  /** Checks whether the unit's queued job, and any job merged into it, ignores ordering. */
  readonly ignoresOrder?: (unit: string) => boolean;
  /** With the mode "isolate": units that are to stop unless the request needs them. */
  readonly others?: readonly string[];
}

/** The planned jobs, or the reason for refusal. */
export type Transaction =
  /** One job per unit. `notes` lists the dropped jobs, with reasons. */
  | { readonly ok: true; readonly jobs: readonly PlannedJob[]; readonly notes: readonly string[] }
  | {
      readonly ok: false;
      readonly reason: RefusalReason;
      readonly message: string;
    };

/**
 * A required unit is `missing`, jobs `conflict`, jobs form a `cycle`, or the unit does not support
 * reloading (`refused`).
 */
export type RefusalReason = "missing" | "conflict" | "cycle" | "refused";

interface Node {
  readonly unit: string;
  readonly type: JobType;
  readonly anchor: boolean;
  /** The jobs that this one pulled in, each mapped to whether it is required. */
  readonly pulls: Map<Node, boolean>;
}

class Refusal extends Error {
  readonly reason: RefusalReason;

  constructor(reason: RefusalReason, message: string) {
    super(message);
    this.reason = reason;
  }
}

/**
 * Computes the jobs of a request, including those that dependencies pull in. Conflicts and ordering
 * cycles are resolved by dropping jobs that are only wanted; otherwise the request is refused. It
 * is pure, and follows the steps of systemd's transaction.c: build, mark essential jobs, merge,
 * drop redundant jobs and verify the order.
 *
 * @example
 * ```ts
 * const graph = new DependencyGraph(); // or DependencyGraph.of([{ model }, …]) with models of loadUnit
 * graph.add("web.service", "requires", "db.service");
 * graph.add("web.service", "conflicts", "old.service");
 * const transaction = planTransaction({
 *   type: "start",
 *   units: ["web.service"],
 *   graph,
 *   stateOf: (unit) => (unit === "old.service" ? "active" : "inactive"),
 *   jobOf: () => undefined,
 * });
 * if (transaction.ok) console.log(transaction.jobs.map(({ type, unit }) => `${type} ${unit}`));
 * // [ "start web.service", "start db.service", "stop old.service" ]
 * ```
 */
export function planTransaction(input: TransactionInput): Transaction {
  try {
    const builder = new TransactionBuilder(input);
    return { ok: true, jobs: builder.build(), notes: builder.notes };
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    return { ok: false, reason: error.reason, message: error.message };
  }
}

class TransactionBuilder {
  readonly notes: string[] = [];
  readonly #input: TransactionInput;
  #nodes: Node[] = [];

  constructor(input: TransactionInput) {
    this.#input = input;
  }

  build(): PlannedJob[] {
    for (const unit of this.#input.units) this.#add(unit, this.#input.type, undefined, true);
    if (this.#input.mode === "triggering") this.#stopTriggering();
    this.#stopOthers(this.#input.others ?? []);
    if (this.#input.mode === "fail") this.#dropDisruptiveJobs();
    let jobs = this.#merge();
    jobs = this.#dropRedundant(jobs);
    jobs = this.#breakCycles(jobs);
    this.#assertNotDestructive(jobs);
    return jobs;
  }

  // ── Adding dependencies ────────────────────────────────────────────────────────────────────────

  #add(unit: string, type: JobType, by: Node | undefined, matters: boolean): void {
    const state = this.#input.stateOf(unit);
    if (state === "builtin") return;
    if (state === "absent") {
      if (type === "stop") return;
      // A propagated restart goes ahead without a required unit that has been unloaded.
      if (by?.type === "restart" && !by.anchor) return;
      const subject = by ? `${by.unit} requires ${unit}, which` : unit;
      throw new Refusal("missing", `${subject} is not loaded on this machine`);
    }
    if (type === "reload" && this.#input.canReload?.(unit) === false) {
      throw new Refusal("refused", `${unit} does not support reloading`);
    }
    const known = this.#nodes.find((node) => node.unit === unit && node.type === type);
    const node = known ?? { unit, type, anchor: by === undefined, pulls: new Map() };
    by?.pulls.set(node, matters || (by.pulls.get(node) ?? false));
    if (known) return;
    this.#nodes.push(node);
    const { mode } = this.#input;
    if (mode === "ignore-dependencies" || mode === "ignore-requirements") return;
    if (type === "start" || type === "restart") this.#addForStart(node);
    if (type === "reload") this.#addForReload(node);
    if (type === "stop") {
      this.#each(node, STOPPED_WITH, (other) => this.#add(other, "stop", node, true));
    }
    if (type === "restart") this.#addForRestart(node);
  }

  /** Also stops the units that could trigger the requested ones again. */
  #stopTriggering(): void {
    for (const anchor of [...this.#nodes]) {
      this.#each(anchor, ["triggeredBy"], (other) => {
        const state = this.#input.stateOf(other);
        if (state === "absent" || state === "builtin") return;
        const rests = isRedundant("stop", state) && this.#input.jobOf(other) === undefined;
        if (!rests) this.#add(other, "stop", anchor, true);
      });
    }
  }

  #stopOthers(others: readonly string[]): void {
    const [anchor] = this.#nodes;
    const needed = new Set(this.#nodes.map(({ unit }) => unit));
    const stopping = new Set(others.filter((unit) => !needed.has(unit)));
    const isLeaving = (unit: string): boolean =>
      stopping.has(unit) || this.#input.stateOf(unit) === "absent";
    for (const unit of stopping) {
      // Keep a unit whose timer, path or socket stays.
      const triggers = [...this.#input.graph.get(unit, "triggeredBy")];
      if (triggers.every(isLeaving)) this.#add(unit, "stop", anchor, true);
    }
  }

  #addForStart(node: Node): void {
    this.#each(node, ["requires", "bindsTo"], (other) => this.#add(other, "start", node, true));
    this.#each(node, ["wants", "upholds"], (other) => this.#try(other, "start", node));
    this.#each(node, ["requisite"], (other) => this.#add(other, "verify-active", node, true));
    this.#each(node, ["conflicts"], (other) => this.#add(other, "stop", node, true));
    this.#each(node, ["conflictedBy"], (other) => this.#try(other, "stop", node));
  }

  /** Propagates a restart, but not to or through units that are down or stopping. */
  #addForRestart(node: Node): void {
    this.#each(node, RESTARTED_WITH, (other) => {
      const state = this.#input.stateOf(other);
      const isThere = state !== "absent" && state !== "builtin" && !isDownOrLeaving(state);
      if (isThere) this.#add(other, "restart", node, true);
    });
  }

  /** Propagates a reload to active units only. */
  #addForReload(node: Node): void {
    this.#each(node, ["propagatesReloadTo"], (other) => {
      if (this.#input.stateOf(other) === "active") this.#try(other, "reload", node);
    });
  }

  /** Adds an optional job. If it is refused, removes everything that it added. */
  #try(unit: string, type: JobType, by: Node): void {
    const before = [...this.#nodes];
    try {
      this.#add(unit, type, by, false);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      this.#remove(new Set(this.#nodes.filter((node) => !before.includes(node))));
      if (this.#input.stateOf(unit) !== "absent") {
        this.notes.push(`${unit} is skipped: ${error.message}`);
      }
    }
  }

  #each(node: Node, relations: readonly Relation[], visit: (other: string) => void): void {
    for (const relation of relations) {
      for (const other of this.#input.graph.get(node.unit, relation)) visit(other);
    }
  }

  #remove(gone: ReadonlySet<Node>): void {
    this.#nodes = this.#nodes.filter((node) => !gone.has(node));
    for (const node of this.#nodes) for (const other of gone) node.pulls.delete(other);
  }

  /** Removes a job and the jobs that require it. */
  #removeWithDependents(node: Node): void {
    const gone = new Set([node]);
    for (const lost of gone) {
      for (const other of this.#nodes) if (other.pulls.get(lost)) gone.add(other);
    }
    this.#remove(gone);
  }

  #essentialJobs(): ReadonlySet<Node> {
    const found = new Set(this.#nodes.filter(({ anchor }) => anchor));
    for (const node of found) {
      for (const [other, matters] of node.pulls) if (matters) found.add(other);
    }
    return found;
  }

  /** Drops the jobs that are no longer reachable from the requested ones. */
  #collectGarbage(): void {
    const reached = new Set(this.#nodes.filter(({ anchor }) => anchor));
    for (const node of reached) for (const other of node.pulls.keys()) reached.add(other);
    this.#nodes = this.#nodes.filter((node) => reached.has(node));
  }

  /** Drops optional jobs that would stop a running unit or replace a queued job. */
  #dropDisruptiveJobs(): void {
    const essential = this.#essentialJobs();
    for (const node of this.#nodes.filter((one) => !essential.has(one))) {
      const { unit, type } = node;
      const state = this.#activeOf(unit);
      const queued = this.#input.jobOf(unit);
      const stops = type === "stop" && !isDownOrLeaving(state);
      if (stops || (queued && !mergeJobs(type, queued, state))) this.#removeWithDependents(node);
    }
    this.#collectGarbage();
  }

  // ── Merging to one job per unit ────────────────────────────────────────────────────────────────

  #merge(): PlannedJob[] {
    while (this.#dropContradiction()) this.#collectGarbage();
    const essential = this.#essentialJobs();
    return [...this.#byUnit()].map(([unit, nodes]) => {
      const type = nodes
        .map((node) => node.type)
        .reduce((a, b) => {
          const merged = mergeJobs(a, b, this.#activeOf(unit));
          assert(merged, "contradictions are dropped before");
          return merged;
        });
      return {
        unit,
        type,
        matters: nodes.some((node) => essential.has(node)),
        anchor: nodes.some((node) => node.anchor),
      };
    });
  }

  #byUnit(): Map<string, Node[]> {
    const byUnit = new Map<string, Node[]>();
    for (const node of this.#nodes) {
      byUnit.getOrInsert(node.unit, []).push(node);
    }
    return byUnit;
  }

  #dropContradiction(): boolean {
    const essential = this.#essentialJobs();
    for (const [unit, nodes] of this.#byUnit()) {
      const stop = nodes.find(({ type }) => type === "stop");
      const other = nodes.find(({ type }) => type !== "stop");
      if (!stop || !other) continue;
      if (essential.has(stop) && essential.has(other)) {
        throw new Refusal("conflict", `${unit} has conflicting start and stop jobs`);
      }
      const loser = this.#jobToDrop(unit, stop, other, essential);
      this.notes.push(`Dropped the ${loser.type} job of ${unit}: it conflicts with another job.`);
      this.#removeWithDependents(loser);
      return true;
    }
    return false;
  }

  #jobToDrop(unit: string, stop: Node, other: Node, essential: ReadonlySet<Node>): Node {
    if (essential.has(stop)) return other;
    if (essential.has(other)) return stop;
    // Prefer starting to stopping, unless another unit conflicts with this one.
    return this.#input.graph.get(unit, "conflictedBy").size > 0 ? other : stop;
  }

  #dropRedundant(jobs: readonly PlannedJob[]): PlannedJob[] {
    return jobs.filter(({ unit, type, anchor }) => {
      const state = this.#activeOf(unit);
      if (anchor || !isRedundant(type, state)) return true;
      const queued = this.#input.jobOf(unit);
      return queued !== undefined && mergeJobs(type, queued, state) === undefined;
    });
  }

  #assertNotDestructive(jobs: readonly PlannedJob[]): void {
    for (const { unit, type } of jobs) {
      const queued = this.#input.jobOf(unit);
      const isKept = this.#input.mode === "fail" || this.#input.isIrreversible?.(unit);
      if (!queued || !isKept || mergeJobs(queued, type, this.#activeOf(unit))) continue;
      throw new Refusal(
        "conflict",
        `${unit} has a ${queued} job, which a ${type} job would replace`,
      );
    }
  }

  #activeOf(unit: string): ActiveState {
    const state = this.#input.stateOf(unit);
    assert(state !== "builtin" && state !== "absent", "only loaded units have jobs");
    return state;
  }

  // ── Ordering ───────────────────────────────────────────────────────────────────────────────────

  /** Returns an already queued job, which takes part in ordering and cannot be dropped. */
  #queued(unit: string): PlannedJob | undefined {
    const type = this.#input.jobOf(unit);
    const job = type && { unit, type, matters: true, anchor: false };
    return job && this.#hasOrder(job) ? job : undefined;
  }

  /** False for a job that ignores ordering, and so cannot be in a cycle. */
  #hasOrder({ unit, type }: PlannedJob): boolean {
    const queued = this.#input.jobOf(unit);
    if (!queued || !this.#input.ignoresOrder?.(unit)) return true;
    return mergeJobs(queued, type, this.#activeOf(unit)) === undefined;
  }

  #breakCycles(jobs: readonly PlannedJob[]): PlannedJob[] {
    let left = [...jobs];
    // These jobs ignore ordering.
    if (this.#input.mode === "ignore-dependencies") return left;
    for (;;) {
      const ordered = left.filter((job) => this.#hasOrder(job));
      const cycle = findOrderingCycle(ordered, this.#input.graph, (unit) => this.#queued(unit));
      if (!cycle) return left;
      const shown = [...cycle, cycle[0]].map((job) => job?.unit).join(" → ");
      const victim = cycle.find(({ matters, anchor }) => !matters && !anchor);
      if (!victim) throw new Refusal("cycle", `Ordering cycle: ${shown}`);
      this.notes.push(
        `Dropped the ${victim.type} job of ${victim.unit} to break the ordering cycle ${shown}.`,
      );
      const node = this.#nodes.find(({ unit }) => unit === victim.unit);
      assert(node, "a job comes from a node");
      for (const other of this.#byUnit().get(victim.unit) ?? []) this.#removeWithDependents(other);
      this.#collectGarbage();
      const units = new Set(this.#nodes.map(({ unit }) => unit));
      left = left.filter(({ unit }) => units.has(unit));
    }
  }
}
