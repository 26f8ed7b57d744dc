import { isDeepStrictEqual } from "node:util";
import type { KeyValue, RequestOp } from "@flotilla/kv";
import { attachmentOf } from "@flotilla/units/internal";
import type { Logger } from "pino";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import type { RegistryKeys } from "../../../state/keys.js";
import type { ClusterPlanner } from "../../../state/placement/cluster-planner.js";
import { encodeRecord, type Records } from "../../../state/records.js";
import { runOf, staysFinished } from "../../../state/runs/run.js";
import type { UnitModels } from "../../../state/units/unit-models.js";
import type { ClusterView, Versioned } from "../../../state/view/cluster-view.js";
import type { ViewChanges } from "../../../state/view/view-changes.js";
import { deleteOp, putOp } from "../../../state/writes/registry.js";
import { txnOpsMax } from "../../../store/txn-limit.js";
import {
  liveAttachments,
  machineOfAttachment,
  networkRevision,
  SETTINGS_NAME,
} from "../attachments.js";
import { networkSettings, settingsRecord } from "../settings.js";
import { addressDemand, type PooledUnit } from "../subnets/demand.js";
import { poolsOf } from "../subnets/known-pools.js";
import { pooledNetworks } from "../subnets/pins.js";
import { planAddresses } from "../subnets/plan-addresses.js";
import { chooseTunnel, type Decider, tunnelMachines } from "../tunnel-choice.js";
import { declaredNames, keptName, unitAddressKey, wantedUnitAddresses } from "../unit-addresses.js";
import { type Leases, planLeases } from "./plan-leases.js";
import { unfoundedAttachments } from "./unfounded-attachments.js";

/** The parts of the daemon that {@link NetworkController} uses. */
export interface NetworkControllerOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly planner: Pick<ClusterPlanner, "slowMachines">;
  /** This machine. */
  readonly decider: Decider;
  readonly log: Logger;
}

/** A unit that has addresses of its own. */
interface AddressedUnit {
  readonly keys: readonly string[];
  /** Empty unless it should run: the name of an idle job must not hide a host outside the cluster. */
  readonly names: readonly string[];
}

/** A container of a Compose service, whether it runs or not. */
interface NamedUnit {
  /** Its first alias on each network, as `NETWORK/ALIAS`. */
  readonly keys: readonly string[];
  readonly names: readonly string[];
}

interface AliasedNetwork {
  readonly name: string;
  readonly aliases: readonly string[];
}

/** Operations in one transaction. The rest follow in the next pass, which the write starts. */
const WRITES_MAX = 100;

/** Chooses the cluster's range and backend, leases subnets and addresses, and deletes stale records. */
export class NetworkController implements Controller {
  readonly #options: NetworkControllerOptions;
  readonly #changes: ViewChanges;
  /** The services of each unit that joins a network. */
  readonly #servicesOf = new Map<string, readonly string[]>();
  readonly #addressed = new Map<string, AddressedUnit>();
  readonly #named = new Map<string, NamedUnit>();
  readonly #pooled = new Map<string, PooledUnit>();
  /** The network revision and the slow machines with which nothing was left to do. */
  #settled: string | undefined;

  constructor(options: NetworkControllerOptions) {
    this.#options = options;
    this.#changes = options.view.follow();
  }

  async run(leadership: number): Promise<undefined> {
    const { store, view, planner } = this.#options;
    if (view.records.networkPeer.size === 0 || view.engine?.createRevision !== leadership) return;
    // Leasing around a record that this version cannot read could assign its value twice.
    if (!view.canReadAll("networkSettings", "networkAddress", "subnet")) return;
    this.#readUnits();
    const slowMachines = planner.slowMachines();
    const unfounded = unfoundedAttachments(view, this.#options.models);
    const revision = [networkRevision(view), ...slowMachines, ...unfounded].join();
    if (revision === this.#settled) return;
    const writesMax = Math.min(WRITES_MAX, txnOpsMax(store) - 1);
    const leases = [...this.#leaseWrites(), ...this.#addressWrites()].slice(0, writesMax);
    // Each deletion has a condition, and the leadership takes two more.
    const stale = this.#staleRecords(slowMachines, unfounded).slice(
      0,
      Math.max(0, writesMax - leases.length - 1),
    );
    const writes = [...leases, ...stale.map(({ key }) => deleteOp(key))];
    this.#settled = writes.length === 0 ? revision : undefined;
    if (writes.length === 0) return;
    const compare = stale.map(({ machine }) => view.lookup("machine", machine).unchanged);
    await commit(this.#options, leadership, { compare, success: writes, isExclusive: true });
  }

  #readUnits(): void {
    const { view, models } = this.#options;
    const { everything, units } = this.#changes.take();
    if (everything)
      for (const map of [this.#servicesOf, this.#addressed, this.#named, this.#pooled]) map.clear();
    if (everything || units.size > 0) this.#settled = undefined;
    for (const name of everything ? view.units.keys() : units) {
      const file = view.units.get(name)?.value;
      const parsed = file && models.get(name, file);
      const model = parsed?.model;
      const networks = attachmentOf(model)?.networks ?? [];
      if (networks.length === 0) this.#servicesOf.delete(name);
      else this.#servicesOf.set(name, servicesIn(networks));
      const pooled = pooledNetworks(model, file?.content ?? "");
      const isLaunched = view.desired.get(name)?.value.state === "launched";
      const isFinished = staysFinished(runOf(view, name));
      if (model === undefined || pooled.length === 0) this.#pooled.delete(name);
      else this.#pooled.set(name, { model, networks: pooled, isLaunched, isFinished });

      const keys = parsed ? wantedUnitAddresses(parsed, file.content) : [];
      const names = parsed && isLaunched && !isFinished ? declaredNames(parsed) : [];
      if (keys.length === 0) this.#addressed.delete(name);
      else this.#addressed.set(name, { keys, names });

      if (parsed?.composeSection === undefined || networks.length === 0) this.#named.delete(name);
      else this.#named.set(name, namedUnit(networks, declaredNames(parsed)));
    }
  }

  #addressWrites(): RequestOp[] {
    const { view } = this.#options;
    const current = valuesOf(view.records.networkAddress, ({ address }) => address);
    if (current.size + this.#pooled.size === 0) return [];
    const next = planAddresses(current, addressDemand(view, this.#pooled, liveAttachments(view)));
    return this.#differences("networkAddress", current, next, (address) => ({ address }));
  }

  #leaseWrites(): RequestOp[] {
    const { keys, view, decider, log } = this.#options;
    const { records } = view;
    const current: Leases = {
      settings: networkSettings(view),
      subnets: valuesOf(records.subnet, ({ subnet }) => subnet),
      services: valuesOf(records.serviceAddress, ({ address }) => address),
    };
    const isNeeded =
      this.#servicesOf.size > 0 ||
      [...records.networkPeer.values()].some(({ value }) => value.needsSubnet);
    if (current.settings === undefined && !isNeeded) return [];
    const attachments = liveAttachments(view);
    const peers = [...records.networkPeer]
      .filter(([id]) => !this.#isRemoved(id))
      .sort(([, a], [, b]) => a.createRevision - b.createRevision);
    // A container keeps its unit's address until it has stopped.
    const inUse = attachments
      .flatMap(({ unit, networks }) => networks.map(({ name }) => unitAddressKey(name, unit)))
      .filter((key) => current.services.has(key));
    const next = planLeases(current, {
      peers: valuesOf(peers, (peer) => peer),
      services: new Set([
        ...[...this.#servicesOf.values()].flat(),
        ...(view.canReadAll("unit", "attachment") ? [] : current.services.keys()),
        ...attachments.flatMap(({ networks }) => servicesIn(networks)),
        ...[...this.#addressed.values()].flatMap((unit) => unit.keys),
        ...inUse,
      ]),
      subnets: this.#subnets(),
      isInUse: attachments.length > 0,
      tunnel: chooseTunnel(current.settings, tunnelMachines(view, decider)),
    });
    const writes = [
      ...this.#differences("subnet", current.subnets, next.subnets, (subnet) => ({ subnet })),
      ...this.#serviceWrites(next.services),
    ];
    const { settings } = next;
    if (settings !== undefined && !isDeepStrictEqual(settings, current.settings)) {
      log.info(settings, "setting the container network's range and backend");
      const key = keys.of("networkSettings", SETTINGS_NAME);
      writes.unshift(putOp(key, encodeRecord("networkSettings", settingsRecord(settings))));
    }
    return writes;
  }

  #serviceWrites(addresses: Leases["services"]): RequestOp[] {
    const { serviceAddress } = this.#options.view.records;
    const namesByKey = new Map(
      [...this.#addressed.values()].flatMap(({ keys, names }) => keys.map((key) => [key, names])),
    );
    const containersByKey = this.#containerNames();
    const before = valuesOf(serviceAddress, serviceRecord);
    const after = new Map(
      [...addresses].map(([key, address]) => {
        const names = [...(namesByKey.get(key) ?? [])];
        const containers = [...(containersByKey.get(key) ?? [])].sort();
        return [key, serviceRecord({ address, names, containers })];
      }),
    );
    return this.#differences("serviceAddress", before, after, (record) => record);
  }

  /** Returns the names of Compose's containers by `NETWORK/ALIAS`, with those that they had in Docker. */
  #containerNames(): Map<string, Set<string>> {
    const byKey = new Map<string, Set<string>>();
    for (const [unit, { keys, names }] of this.#named) {
      const all = [...names, ...keptName(this.#options.view, unit)];
      for (const key of keys) {
        const known = byKey.getOrInsertComputed(key, () => new Set());
        for (const name of all) known.add(name);
      }
    }
    return byKey;
  }

  /** Returns the subnets of networks, also of those that were created and have no container yet. */
  #subnets(): string[] {
    const joined = [...this.#pooled.values()].flatMap(({ networks }) => networks);
    const created = poolsOf(this.#options.view, []).values();
    return [...joined.map(({ pool }) => pool), ...created].map(({ subnet }) => subnet);
  }

  /**
   * Lists the records of absent machines, and `unfounded`. A slow machine keeps its attachments, or it would have to
   * publish them again on its return.
   */
  #staleRecords(
    slowMachines: readonly string[],
    unfounded: readonly string[],
  ): { key: string; machine: string }[] {
    const { keys, view } = this.#options;
    const peers = [...view.records.networkPeer.keys()].filter((id) => this.#isRemoved(id));
    const attachments = [...view.records.attachment.keys()].filter((key) => {
      const machine = machineOfAttachment(key);
      return view.isAbsent("machine", machine) && !slowMachines.includes(machine);
    });
    return [
      ...peers.map((id) => ({ key: keys.of("networkPeer", id), machine: id })),
      ...[...new Set([...attachments, ...unfounded])].map((name) => ({
        key: keys.of("attachment", name),
        machine: machineOfAttachment(name),
      })),
    ];
  }

  #isRemoved(machine: string): boolean {
    const { view } = this.#options;
    const isRemoved = view.records.member.get(machine)?.value.removed === true;
    return isRemoved && view.isAbsent("machine", machine);
  }

  #differences<Kind extends "subnet" | "serviceAddress" | "networkAddress", Value>(
    kind: Kind,
    before: ReadonlyMap<string, Value>,
    after: ReadonlyMap<string, Value>,
    record: (value: Value) => Records[Kind],
  ): RequestOp[] {
    const { keys } = this.#options;
    const changed = [...after].filter(
      ([name, value]) => !isDeepStrictEqual(before.get(name), value),
    );
    const removed = [...before.keys()].filter((name) => !after.has(name));
    return [
      ...changed.map(([name, value]) =>
        putOp(keys.of(kind, name), encodeRecord(kind, record(value))),
      ),
      ...removed.map((name) => deleteOp(keys.of(kind, name))),
    ];
  }
}

/** Returns the fields of a record that the leader decides, without the empty lists. */
function serviceRecord(record: Records["serviceAddress"]): Records["serviceAddress"] {
  const { address, names = [], containers = [] } = record;
  return {
    address,
    ...(names.length > 0 && { names }),
    ...(containers.length > 0 && { containers }),
  };
}

function namedUnit(networks: readonly AliasedNetwork[], names: readonly string[]): NamedUnit {
  return { keys: networks.flatMap((network) => servicesIn([network]).slice(0, 1)), names };
}

/** A name with a specifier that only its machine can expand gets its address once it is attached. */
function servicesIn(networks: readonly AliasedNetwork[]): string[] {
  return networks
    .flatMap(({ name, aliases }) => aliases.map((alias) => `${name}/${alias}`))
    .filter((service) => /^[\w.-]+\/[\w.-]+$/.test(service));
}

function valuesOf<T, U>(
  records: Iterable<[string, Versioned<T>]>,
  pick: (value: T) => U,
): Map<string, U> {
  return new Map([...records].map(([name, { value }]) => [name, pick(value)]));
}
