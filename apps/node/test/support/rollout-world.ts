import assert from "node:assert/strict";
import { parseUnitName } from "@flotilla/units";
import { pino } from "pino";
import { ReplacementController } from "../../src/engine/replacements/replacement-controller.js";
import { RolloutController } from "../../src/engine/rollouts/rollout-controller.js";
import { registryKeys } from "../../src/state/keys.js";
import { ClusterPlanner } from "../../src/state/placement/cluster-planner.js";
import { decodeRecord, encodeRecord } from "../../src/state/records.js";
import { newRollout } from "../../src/state/rollouts/new-rollout.js";
import { newRollback } from "../../src/state/rollouts/rollback.js";
import { isExtraInstance } from "../../src/state/rollouts/surge.js";
import { UnitModels } from "../../src/state/units/unit-models.js";
import { ClusterView } from "../../src/state/view/cluster-view.js";
import { unitHash } from "../../src/state/writes/registry.js";

/** The state of an instance before the first deploy. */
export type Fault =
  "none" | "stopped" | "crashes" | "crashes-on-v2" | "unready" | "unready-on-v1" | "unplaceable";

const TEMPLATE = "web@.service";
const STRATEGY = { atOnce: 1, healthyMs: 2_000, deadlineMs: 15_000, canaries: 0, revert: true };
const TICK_MS = 1_000;
const START_MS = 2_000;
const keys = registryKeys("/flotilla/");
const log = pino({ level: "silent" });
const instance = (i) => `web@${i}.service`;
const fileOf = (version) =>
  `[Service]\nExecStart=/bin/${version}\n${version === "job" ? "Type=oneshot\n" : ""}`;
const text = (bytes) => Buffer.from(bytes).toString();

/**
 * The real rollout controller with a fake clock, store, scheduler and agents. Versions named
 * `crash…` fail one tick after they become ready; `hang` never becomes ready.
 */
export class RolloutWorld {
  /** Versions that crash although their name does not say so. */
  readonly broken = new Set<string>();
  fewestServing = Number.POSITIVE_INFINITY;
  /** Runs between the controller's decision and its transaction. */
  beforeWrite = (_value: string): unknown => undefined;
  readonly #faults: Map<string, Fault>;
  readonly #processes = new Map<string, { hash: string; machine: string; startMs: number }>();
  readonly #machines = ["m1", "m2", "m3"];
  readonly #store = { txn: async (request) => this.#txn(request) };
  readonly #view = new ClusterView({ store: this.#store, keys });
  #controllers;
  #nowMs = 0;

  static async start(faults: readonly Fault[]): Promise<RolloutWorld> {
    const world = new RolloutWorld(faults);
    await world.idle();
    world.fewestServing = world.#serving().length;
    return world;
  }

  constructor(faults: readonly Fault[]) {
    this.#faults = new Map(faults.map((fault, i) => [instance(i + 1), fault]));
    this.#view.connected = true;
    this.changeLeader();
    this.#put("unit", TEMPLATE, { content: fileOf("v1"), hash: unitHash(fileOf("v1")) });
    this.scale(faults.length);
    for (const [i, fault] of faults.entries()) if (fault === "stopped") this.stop(i + 1);
  }

  record = () => this.#view.rollouts.get(TEMPLATE)?.value;
  instances = () => [...this.#view.units.keys()].filter((name) => name !== TEMPLATE).sort();
  versionOf = (unit) => /bin\/(\w+)/.exec(this.#view.units.get(unit).value.content)[1];
  versions = () => this.instances().map(this.versionOf);
  isLaunched = (unit) => this.#view.desired.get(unit)?.value.state === "launched";
  isActive = () => ["running", "reverting"].includes(this.record()?.phase);
  breaks = (i, fault: Fault) => this.#faults.set(instance(i), fault);
  works = (unit, version) => this.#fate(unit, version) === "works";
  putRollout = (record) => this.#put("rollout", TEMPLATE, record);
  /** Stores the extra instance's mark as a leader of 0.7.0 does. */
  markAsReleased(phase) {
    const { extraInstance } = this.#view.records;
    const { extraHash: _extraHash, ...record } = this.record();
    this.putRollout({ ...record, phase, surge: extraInstance.get(TEMPLATE).value });
    extraInstance.delete(TEMPLATE);
  }
  rollback = () => this.putRollout(newRollback(TEMPLATE, this.record(), this.#view));
  stop = (i) => this.#desire(instance(i), "loaded");
  start = (i) => this.#desire(instance(i), "launched");

  /** The unit has served its current file for the required time. */
  isProven(unit: string): boolean {
    const ageMs = this.#nowMs - this.#processes.get(unit)?.startMs;
    return this.#serving().includes(unit) && ageMs >= START_MS + STRATEGY.healthyMs;
  }

  deploy(version: string, strategy = {}): void {
    const all = { ...STRATEGY, ...strategy };
    this.putRollout(newRollout(parseUnitName(TEMPLATE), fileOf(version), all, this.#view));
  }

  async deployed(version: string, strategy = {}): Promise<string> {
    this.deploy(version, strategy);
    return this.finish();
  }

  async rolledBack(): Promise<string> {
    this.rollback();
    return this.finish();
  }

  scale(count: number): void {
    for (const unit of this.instances().slice(count)) this.#destroy(unit);
    for (let i = 1; i <= count; i++) {
      const { units } = this.#view;
      if (!units.has(instance(i))) this.#put("unit", instance(i), units.get(TEMPLATE).value);
      this.start(i);
    }
  }

  /** Its units start again on the machine that replaces it. */
  loseMachine(i: number): void {
    const lost = this.#machines[i % 3];
    this.#machines[i % 3] = `${lost}x`;
    for (const [unit, { machine }] of this.#processes) {
      if (machine !== lost) continue;
      for (const map of [this.#view.schedule, this.#view.states, this.#processes]) map.delete(unit);
    }
  }

  changeLeader(): void {
    const [view, models] = [this.#view, new UnitModels()];
    const planner = new ClusterPlanner(view, models);
    const now = () => this.#nowMs;
    const store = this.#store;
    const parts = { store, keys, view, models, planner, log, now };
    const successors = { takeRequests: () => new Map() };
    this.#controllers = [
      new RolloutController(parts),
      new ReplacementController({ ...parts, successors }),
    ];
  }

  async finish(): Promise<string> {
    for (let ticks = 0; this.isActive(); ticks++) {
      assert(ticks < 500, "the rollout does not end");
      await this.tick();
    }
    return this.record().phase;
  }

  /** Lets all instances reach their final state. */
  async idle(): Promise<void> {
    for (let ticks = 0; ticks < 5; ticks++) await this.tick();
  }

  /** Advances the agents and the controller by one step, and checks availability. */
  async tick(): Promise<void> {
    this.#nowMs += TICK_MS;
    for (const unit of this.instances()) this.#runAgent(unit);
    const [record, before] = [this.record(), this.#serving()];
    const replicas = before.filter((unit) => !isExtraInstance(unit, this.#view));
    for (const controller of this.#controllers) await controller.run(1);
    const after = this.#serving();
    this.fewestServing = Math.min(this.fewestServing, after.length);
    const taken = replicas.filter((unit) => !after.includes(unit));
    if (taken.length === 0) return;
    const launched = record.units.filter(this.isLaunched);
    const others = launched.filter((unit) => !before.includes(unit));
    const wanted = (unit) => (record.phase === "running" ? record.hash : record.before[unit]);
    const outdated = others.filter(
      (unit) => this.#view.units.get(unit).value.hash !== wanted(unit),
    );
    assert.deepEqual(outdated, [], `${taken} went before units that were out of service`);
    const starting = others.filter((unit) => this.works(unit, this.versionOf(unit)));
    const counted = starting.filter(
      (unit) => record.phase === "running" || !record.excused.includes(unit),
    );
    assert(taken.length + counted.length <= record.strategy.atOnce, `${taken}: too many at once`);
    if (after.length > 0) return;
    assert.deepEqual(starting, [], `${taken} stopped while others were starting`);
    assert(taken.length === 1 || record.strategy.atOnce >= launched.length, "all were stopped");
  }

  #fate(unit, version) {
    const fault = this.#faults.get(unit);
    if (fault === "unplaceable") return "unplaceable";
    if (fault === "crashes" || fault === `crashes-on-${version}`) return "crashes";
    if (fault === "unready" || fault === `unready-on-${version}` || version === "hang")
      return "hangs";
    return version.startsWith("crash") || this.broken.has(version) ? "crashes-later" : "works";
  }

  #runAgent(unit) {
    const { schedule, states, units } = this.#view;
    const fate = this.#fate(unit, this.versionOf(unit));
    if (fate === "unplaceable" || !this.isLaunched(unit)) {
      for (const map of [states, this.#processes]) map.delete(unit);
      return;
    }
    const machine = this.#machines[Number(/\d/.exec(unit)) % 3];
    const { hash } = units.get(unit).value;
    if (this.#processes.get(unit)?.hash !== hash) {
      this.#processes.set(unit, { hash, machine, startMs: this.#nowMs });
    }
    const { startMs } = this.#processes.get(unit);
    const ageMs = this.#nowMs - startMs;
    const failed = fate === "crashes" || (fate === "crashes-later" && ageMs > START_MS);
    const health = fate !== "hangs" && ageMs >= START_MS ? "healthy" : "starting";
    const active = failed ? "failed" : "active";
    const value = { hash, launched: true, active, sub: "", mainPid: startMs, restarts: 0, health };
    schedule.set(unit, { value: { machine } });
    states.set(unit, new Map([[machine, { value }]]));
  }

  /** A unit whose file has changed counts as stopped at once. */
  #serving() {
    return this.instances().filter((unit) => {
      const [state] = this.#view.states.get(unit)?.values() ?? [];
      const { hash, active, health } = state?.value ?? {};
      const isCurrent = this.isLaunched(unit) && hash === this.#view.units.get(unit).value.hash;
      return isCurrent && active === "active" && health === "healthy";
    });
  }

  #destroy(unit) {
    const { units, desired, schedule, states } = this.#view;
    for (const map of [units, desired, schedule, states, this.#processes]) map.delete(unit);
  }

  #desire(unit, state) {
    if (this.#view.units.has(unit)) this.#put("desired", unit, { state });
  }

  #put(kind, name, record) {
    const value = decodeRecord(kind, Buffer.from(encodeRecord(kind, record)));
    assert(value !== undefined, `invalid ${kind} record`);
    const records = this.#view.records[kind];
    const modRevision = ++this.#view.revision;
    const createRevision = records.get(name)?.createRevision ?? modRevision;
    records.set(name, { value, createRevision, modRevision });
  }

  /** Evaluates only range comparisons: nothing else changes during a pass. */
  #txn({ compare, success }) {
    for (const { request } of success) this.beforeWrite(text(request.value ?? ""));
    const units = [...this.#view.units];
    const holds = ({ key, rangeEnd, revision }) =>
      rangeEnd === undefined ||
      units.every(
        ([name, { createRevision }]) =>
          !keys.unit(name).startsWith(text(key)) || createRevision < revision,
      );
    const succeeded = compare.every(holds);
    for (const { type, request } of succeeded ? success : []) {
      if (type === "txn") {
        this.#txn(request);
        continue;
      }
      const [folder, name] = text(request.key).split("/").slice(-2);
      const kind = keys.kindIn(folder);
      if (type === "put") this.#put(kind, name, JSON.parse(text(request.value)));
      else if (kind === "unit") this.#destroy(name);
      else this.#view.records[kind]?.delete(name);
    }
    return { succeeded, revision: this.#view.revision };
  }
}
