import { requestsOf } from "@flotilla/scheduler";
import { isUpWith } from "../../state/capabilities/queries.js";
import { claimsOn } from "../../state/data/claims.js";
import { MachineData } from "../../state/data/machine-data.js";
import { arrivalOf } from "../../state/placement/arrivals.js";
import { isSticky, modelOf } from "../../state/placement/ties.js";
import { readinessOf } from "../../state/readiness.js";
import type { MachineRecord } from "../../state/records.js";
import { isBatch, launchOf } from "../../state/runs/launch.js";
import { runOf, staysFinished } from "../../state/runs/run.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { neededImages } from "../images/index.js";
import { hasEmptyCopy, uploadsAtHome } from "../volumes/index.js";
import { machinesOfPool, type PoolMachine } from "./record-helpers.js";

/** A machine is busy if its units request at least this share of its CPU or memory. */
const BUSY_SHARE = 0.5;

/** A pool's machine together with the cluster's facts about it. */
export interface ObservedMachine {
  readonly name: string;
  readonly record: PoolMachine;
  /** The machine's ID, once it has used its token. */
  readonly id?: string | undefined;
  /** It is locked out of the cluster. */
  readonly isRemoved: boolean;
  /** Present while it is up. */
  readonly live?: MachineRecord | undefined;
  /** Why it must never be deleted. */
  readonly protection?: string | undefined;
  /** Why it is not idle, even if its units fit elsewhere. */
  readonly busy?: string | undefined;
  /** A batch unit that has not finished. It delays a removal, but the machine still counts as idle. */
  readonly job?: string | undefined;
  /** The number of units that a drain has to move. */
  readonly placed: number;
  /** Its drain waits until this time for units that have left it, and are not up elsewhere yet. */
  readonly awaitsUntil?: number;
  /** The number of units that it has loaded, including global ones. */
  readonly loaded: number;
  /** It has the only copy of an image that cannot be pulled again. */
  readonly hasLastImageCopy: boolean;
  /** It has an anonymous volume that seems empty. It discards that, or reports data, once the unit has stopped. */
  readonly hasEmptyVolume?: boolean;
}

/** Returns a pool's machines, oldest first. */
export function observeMachines(
  pool: string,
  view: ClusterView,
  models: UnitModels,
): ObservedMachine[] {
  const ids = new Map([...view.records.member].map(([id, { value }]) => [value.poolMachine, id]));
  const usage = new Usage(view, models);
  const data = new MachineData(view, models);
  const isJob = (unit: string): boolean => {
    const model = modelOf(unit, view, models);
    return model !== undefined && isBatch(model) && launchOf(view, unit) !== undefined;
  };
  return machinesOfPool(pool, view).map(([name, record]) => {
    const id = ids.get(name);
    const unused = { name, record, id, placed: 0, loaded: 0, hasLastImageCopy: false };
    if (id === undefined) return { ...unused, isRemoved: false };
    const live = view.machines.get(id)?.value;
    const units = usage.placed.get(id) ?? [];
    const isLeaving = record.state === "draining" || record.state === "stopping";
    return {
      ...unused,
      isRemoved: view.records.member.get(id)?.value.removed === true,
      live,
      protection: protectionOf(id, units, view, models) ?? holderOf(id, data, view),
      busy:
        live &&
        usage.whyBusy(
          live,
          units.filter((unit) => !isJob(unit)),
        ),
      job: units.find(isJob),
      placed: units.length,
      ...(record.state === "draining" && { awaitsUntil: awaitsUntil(id, view, models) }),
      loaded: usage.loaded.get(id) ?? 0,
      hasLastImageCopy: isLeaving && hasLastImageCopy(id, view),
      hasEmptyVolume: hasEmptyCopy(view, id),
    };
  });
}

function awaitsUntil(id: string, view: ClusterView, models: UnitModels): number {
  return [...view.records.departure.keys()].reduce((latest, unit) => {
    const arrival = arrivalOf(unit, view, models);
    return arrival?.from === id ? Math.max(latest, arrival.awaitedUntil) : latest;
  }, 0);
}

/** A pool deletes no machine that `machine remove` would refuse, once a drain has done its part. */
function holderOf(id: string, data: MachineData, view: ClusterView): string | undefined {
  const kept = data.on(id).find(({ followsDrain }) => !followsDrain);
  if (kept !== undefined) return `it holds ${kept.what}`;
  const [claim] = claimsOn(view, `machine:${id}`);
  return claim && `it is in use by ${claim.what}`;
}

/** Nobody confirms a pool's decision, so it also keeps machines that merely may have data. */
function protectionOf(
  id: string,
  units: readonly string[],
  view: ClusterView,
  models: UnitModels,
): string | undefined {
  const { member, volume, volumeCopy, volumeMove, sticky } = view.records;
  const { role, removing, removed } = member.get(id)?.value ?? {};
  const runsStore = isUpWith(view, id, "manager");
  if (!removed && (role === "manager" || removing || runsStore)) return "it is a manager";
  for (const [name, { value }] of volume) {
    if (value.machine === id) return `it holds the volume ${name}`;
    if (value.standby?.machine === id && !view.machines.has(value.machine)) {
      return `it holds the standby of the volume ${name}, whose machine is down`;
    }
  }
  for (const [key, { value }] of volumeCopy) {
    if (!key.endsWith(`/${id}`) || value.discard || value.error !== undefined) continue;
    // A machine that is down cannot confirm that the volume is still empty.
    if (value.empty && view.machines.has(id)) continue;
    return `it holds a copy of the volume ${key.split("@")[0]}`;
  }
  const upload = uploadsAtHome(view).find(({ machine }) => machine === id);
  if (upload !== undefined) return `it holds the writes of ${upload.unit} to an upload`;
  for (const { value } of volumeMove.values()) {
    if (value.to === id && value.failure === undefined) return "data is being moved to it";
  }
  for (const [unit, { value }] of sticky) {
    const model = value.machine === id && !value.anonymous ? modelOf(unit, view, models) : null;
    // The record outlives a destroyed unit, whose data is still there.
    if (model === undefined || (model && isSticky(model)))
      return `it holds the sticky unit ${unit}`;
  }
  const unbound = units.find((unit) => {
    const model = modelOf(unit, view, models);
    return model !== undefined && isSticky(model);
  });
  return unbound && `it holds the sticky unit ${unbound}`;
}

function hasLastImageCopy(id: string, view: ClusterView): boolean {
  const { image, imageCopy, imageTag } = view.records;
  const tagged = [...imageTag.values()].map(({ value }) => value.digest);
  const others = [...view.machines.values()].filter(
    ({ value }) => value.id !== id && value.availability !== "draining",
  );
  return [...tagged, ...neededImages(view).keys()].some((digest) => {
    const holds = (machine: string): boolean => {
      const copy = imageCopy.get(`${digest}/${machine}`)?.value;
      return copy !== undefined && copy.error === undefined;
    };
    const isLocal = image.get(digest)?.value.origin === undefined;
    return isLocal && holds(id) && !others.some(({ value }) => holds(value.id));
  });
}

/** The units of all machines, from one pass over the view. */
class Usage {
  readonly placed = new Map<string, string[]>();
  readonly loaded = new Map<string, number>();
  /** The number of active instances of each template. */
  readonly #instances = new Map<string, number>();
  readonly #view: ClusterView;
  readonly #models: UnitModels;

  constructor(view: ClusterView, models: UnitModels) {
    this.#view = view;
    this.#models = models;
    for (const [unit, { value }] of view.schedule) {
      if (staysFinished(runOf(view, unit))) continue;
      if (!this.placed.get(value.machine)?.push(unit)) this.placed.set(value.machine, [unit]);
      const template = modelOf(unit, view, models)?.name.template;
      if (template !== undefined && this.#isStable(unit, value.machine)) {
        this.#instances.set(template, (this.#instances.get(template) ?? 0) + 1);
      }
    }
    for (const states of view.states.values()) {
      for (const id of states.keys()) this.loaded.set(id, (this.loaded.get(id) ?? 0) + 1);
    }
  }

  whyBusy(machine: MachineRecord, units: readonly string[]): string | undefined {
    const [view, models] = [this.#view, this.#models];
    const requested = { cpu: 0, memory: 0 };
    for (const unit of units) {
      const record = view.units.get(unit)?.value;
      const { model, placement } = record ? models.get(unit, record) : {};
      if (model === undefined || placement === undefined) return `${unit} cannot be read`;
      const { cpu = 0, memory = 0 } = requestsOf(model, placement);
      requested.cpu += cpu;
      requested.memory += memory;
      if (view.desired.get(unit)?.value.state !== "launched") continue;
      const others =
        (this.#instances.get(model.name.template ?? "") ?? 0) -
        Number(this.#isStable(unit, machine.id));
      if (others <= 0) return `moving ${unit} would interrupt it: it has no other active instance`;
    }
    for (const resource of ["cpu", "memory"] as const) {
      const share = requested[resource] / (machine.capacity?.[resource] ?? Infinity);
      const what = resource === "cpu" ? "CPU" : resource;
      if (share >= BUSY_SHARE) return `units request ${Math.round(share * 100)}% of its ${what}`;
    }
    return undefined;
  }

  #isStable(unit: string, machine: string): boolean {
    return readinessOf(this.#view.states.get(unit)?.get(machine)?.value) === "stable";
  }
}
