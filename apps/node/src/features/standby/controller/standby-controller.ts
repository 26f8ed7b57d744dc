import { randomUUID } from "node:crypto";
import type { Compare, RequestOp } from "@flotilla/kv";
import { backgroundTask } from "../../../background-task.js";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { claimFence } from "../../../state/data/claims.js";
import { modelOf } from "../../../state/placement/ties.js";
import { encodeRecord, type Records } from "../../../state/records.js";
import { TrackedNames } from "../../../state/view/tracked-names.js";
import { putOp, unchanged } from "../../../state/writes/registry.js";
import {
  clearMoves,
  moveBlockers,
  planMove,
  policiesOf,
  unchangedVolumes,
  type VolumeMove,
} from "../../volumes/index.js";
import type { StandbyContext } from "../context.js";
import type { StandbyGroup } from "../groups.js";
import { leaseNames } from "../records.js";
import { standbyVolumes, stateOf } from "../state.js";
import { planFailover } from "./failover.js";
import { nextStep, REPLACE_AFTER_MS, type StandbyStep } from "./next-step.js";
import { observe, obstacle } from "./observe.js";

/** Turns standbys on and off, chooses their machines, and starts failovers and planned moves. */
export class StandbyController implements Controller {
  readonly #context: StandbyContext;
  readonly #units: TrackedNames;
  /** By group and standby, since when it has had an obstacle. A new leader starts again. */
  #unfitSince = new Map<string, number>();

  constructor(context: StandbyContext) {
    this.#context = context;
    this.#units = new TrackedNames(context.view, "units", (unit) => this.#asked(unit).length > 0);
  }

  async run(leadership: number): Promise<undefined> {
    const { groups, log } = this.#context;
    await this.#applyPolicies(leadership);
    const unfitSince = new Map<string, number>();
    for (const name of groups.current().map(({ volumes }) => volumes[0]!)) {
      // The view has changed if an earlier group needed a write.
      const group = groups.of(name);
      if (group === undefined) continue;
      const unfitMs = (standby: string): number => this.#unfitMs(group, standby, unfitSince);
      const facts = observe(this.#context, group, Date.now(), unfitMs);
      if (facts === undefined) continue;
      const step = this.#take(nextStep(facts), group, facts.primary === "leaving", leadership);
      await backgroundTask(log, `update the standby of ${name}`).watch(step);
    }
    this.#unfitSince = unfitSince;
  }

  #unfitMs(group: StandbyGroup, standby: string, next: Map<string, number>): number {
    const { view } = this.#context;
    if (obstacle(this.#context, group, standby) === undefined) return 0;
    if (view.machines.get(standby)?.value.availability === "draining") return REPLACE_AFTER_MS;
    const key = `${group.volumes[0]}/${standby}`;
    const since = this.#unfitSince.get(key) ?? performance.now();
    next.set(key, since);
    return performance.now() - since;
  }

  /** Copies the units' setting to the volumes' records. It stays while no unit names the volume. */
  async #applyPolicies(leadership: number): Promise<void> {
    const { view, groups } = this.#context;
    const asked = new Map<string, number>();
    for (const [name, ms] of [...this.#units.current()].flatMap((unit) => this.#asked(unit))) {
      asked.set(name, Math.min(ms, asked.get(name) ?? ms));
    }
    for (const name of new Set([...asked.keys(), ...standbyVolumes(view)])) {
      const { home, move } = stateOf(view, name) ?? {};
      const maxLossMs = asked.get(name);
      if (home === undefined || move !== undefined || home.standby?.maxLossMs === maxLossMs)
        continue;
      const { standby, base: _base, ...plain } = home;
      let record: Records["volume"] = plain;
      if (maxLossMs === undefined) {
        // The standby may have the only copy until the primary has shown that it has the data.
        if (!groups.of(name)?.units.some((unit) => this.#hasStarted(unit, home.machine))) continue;
      } else if (standby) record = { ...home, standby: { ...standby, maxLossMs } };
      else record = { ...plain, epoch: (home.epoch ?? 0) + 1, standby: { maxLossMs } };
      await this.#commit(leadership, [this.#putHome(name, record)]);
    }
  }

  /** Tells whether a machine has started a container with its present file, and so has found its volumes. */
  #hasStarted(unit: string, machine: string): boolean {
    const { view, models } = this.#context;
    const { hash, active, done } = view.states.get(unit)?.get(machine)?.value ?? {};
    const isContainer = modelOf(unit, view, models)?.container !== undefined;
    const isPresent = hash === view.units.get(unit)?.value.hash;
    return isContainer && isPresent && (active === "active" || done === true);
  }

  #asked(unit: string): [volume: string, maxLossMs: number][] {
    const model = modelOf(unit, this.#context.view, this.#context.models);
    return (model ? policiesOf(model) : []).flatMap(({ volume, standby }) =>
      standby ? [[volume, standby.maxLossMs] as [string, number]] : [],
    );
  }

  async #take(
    step: StandbyStep,
    group: StandbyGroup,
    isLeaving: boolean,
    leadership: number,
  ): Promise<void> {
    const { view, keys, log } = this.#context;
    if (step.type === "none" || step.type === "wait") return;
    const states = group.volumes.map((name) => stateOf(view, name)!);
    const guards: Compare[] = [];
    let writes: RequestOp[];
    if (step.type === "assign") {
      writes = states.map(({ home }, i) => {
        const standby = { ...home.standby!, machine: step.machine };
        return this.#putHome(group.volumes[i]!, { ...home, standby });
      });
    } else if (step.type === "move") {
      const move = planMove(this.#context, group, step.machine, {});
      // A machine that shuts down cannot wait, so this move counts as a failover.
      if (!isLeaving && moveBlockers(view, move).length > 0) return;
      writes = this.#startMove(move);
    } else if (step.type === "promote") {
      const { primary } = group;
      const reported = view.records.standbyReport.get(primary)?.modRevision ?? 0;
      guards.push(
        ...leaseNames(primary).map((name) => unchanged(keys.of("volumeLease", name), 0)),
        unchanged(keys.of("standbyReport", primary), reported),
      );
      writes = this.#startMove(planFailover(group, step.replica, false));
    } else {
      const { move, progress } = states.find((state) => state.move !== undefined)!;
      const { id, warming: _warming, ...next } = move!;
      const failure = { reason: progress?.error ?? "its transfers failed", at: Date.now() };
      const record = step.type === "stop-units" ? next : { ...next, failure };
      writes = [putOp(keys.of("volumeMove", id), encodeRecord("volumeMove", record))];
    }
    const fence = claimFence(this.#context);
    if (step.type === "move") guards.push(fence.compare);
    if (step.type === "move" || step.type === "promote") writes.push(fence.write);
    if (await this.#commit(leadership, writes, guards)) {
      log.info({ volumes: group.volumes, ...step }, "standby step");
    }
  }

  #startMove(move: VolumeMove): RequestOp[] {
    const group = { units: move.units, volumes: move.volumes.map(({ name }) => name) };
    const key = this.#context.keys.of("volumeMove", randomUUID());
    return [...clearMoves(this.#context, group), putOp(key, encodeRecord("volumeMove", move))];
  }

  #putHome(name: string, record: Records["volume"]): RequestOp {
    return putOp(this.#context.keys.of("volume", name), encodeRecord("volume", record));
  }

  async #commit(
    leadership: number,
    success: RequestOp[],
    guards: Compare[] = [],
  ): Promise<boolean> {
    const compare = [...unchangedVolumes(this.#context), ...guards];
    return (await commit(this.#context, leadership, { compare, success })).succeeded;
  }
}
