import { randomUUID } from "node:crypto";
import type { Compare, KeyValue, RequestOp } from "@flotilla/kv";
import { parseUnitName } from "@flotilla/units";
import { NodeError } from "../../errors.js";
import { deletionsMax } from "../../store/txn-limit.js";
import type { RegistryKeys } from "../keys.js";
import {
  type Availability,
  type Desired,
  encodeRecord,
  type OverrideRecord,
  type RolloutRecord,
  type TokenRecord,
} from "../records.js";
import { unitWithKeptVersion } from "../rollouts/kept-version.js";
import { requestedRecord, type Start } from "../runs/start-run.js";
import { nextFile } from "../units/next-file.js";
import { checkPodChange, refusePodContainer } from "../units/pods.js";
import { refuseDashboardUnit } from "../units/reserved-units.js";
import { unitHash } from "../units/unit-hash.js";
import type { ClusterView } from "../view/cluster-view.js";
import { refuseUnreadable, unreadableOfMachine, unreadableOfUnit } from "../view/unreadable.js";
import { nested } from "./guarded-writes.js";

/** Attempts for a unit change that may conflict with concurrent ones. */
const ATTEMPTS = 5;

/** Attempts for a write with a {@link Fence}. Each one that fails has lost to another that succeeded. */
export const FENCED_ATTEMPTS = 100;

/** A condition and a write. Of the transactions that have them and share a view, only one succeeds. */
export interface Fence {
  readonly compare: Compare;
  readonly write: RequestOp;
}

/** Decides from the view before each attempt of a write, and throws NodeError to refuse it. */
export type Fencing = () => Fence | undefined;

export { unitHash };

const utf8 = (text: string): Uint8Array => Buffer.from(text, "utf8");

export function putOp(key: string, value: string, lease?: bigint): RequestOp {
  return {
    type: "put",
    request: { key: utf8(key), value: utf8(value), ...(lease === undefined ? {} : { lease }) },
  };
}

export function deleteOp(key: string): RequestOp {
  return { type: "delete", request: { key: utf8(key) } };
}

/** Rewrites an existing key with its value and lease unchanged, to raise its revision. */
export function touchOp(key: string): RequestOp {
  const kept = { value: utf8(""), ignoreValue: true, ignoreLease: true };
  return { type: "put", request: { key: utf8(key), ...kept } };
}

/** Succeeds if the key is unchanged since `modRevision`. 0 means that it must not exist. */
export function unchanged(key: string, modRevision: number): Compare {
  return { key: utf8(key), target: "mod", result: "equal", revision: modRevision };
}

/** Succeeds if the key exists. */
export function isThere(key: string): Compare {
  return { key: utf8(key), target: "create", result: "greater", revision: 0 };
}

/** Succeeds if the key was created at `createRevision`, regardless of later puts. */
export function sameCreation(key: string, createRevision: number): Compare {
  return { key: utf8(key), target: "create", result: "equal", revision: createRevision };
}

/** Succeeds if no key has this prefix. */
export function noneUnder(prefix: string): Compare {
  const end = utf8(prefix);
  end[end.length - 1]! += 1;
  return { key: utf8(prefix), rangeEnd: end, target: "create", result: "equal", revision: 0 };
}

/** Attempts for a machine override that conflicts with concurrent changes. */
const ATTEMPTS_MAX = 10;

export interface RegistryOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
}

/** Options of a change to a unit's desired state. */
export interface ChangeOptions {
  readonly fencing?: Fencing;
  /** A launch also repeats a run that has completed. */
  readonly again?: boolean;
}

/** An API change to one metadata key of a machine. An empty value removes the key. */
export interface MetadataChange {
  readonly machine: string;
  readonly key: string;
  readonly value: string;
}

/**
 * The API's writes to the cluster registry, such as units and their desired states. Each call is
 * one transaction.
 */
export class Registry {
  readonly #store: KeyValue;
  readonly #keys: RegistryKeys;
  readonly #view: ClusterView;

  constructor(options: RegistryOptions) {
    this.#store = options.store;
    this.#keys = options.keys;
    this.#view = options.view;
  }

  /** Creates or replaces a unit together with its desired state. */
  async putUnit(
    name: string,
    content: string,
    desired: Desired,
    options: ChangeOptions & { readonly replace: boolean },
  ): Promise<{ readonly created: boolean }> {
    const hash = unitHash(content);
    let created = false;
    await this.#change(name, desired, options, (known) => {
      if (known !== undefined && known.value.hash !== hash && !options.replace) {
        throw new NodeError(
          "unit-differs",
          `unit ${name} already exists with different content (hash ` +
            `${known.value.hash.slice(0, 7)})`,
          { hint: "use --replace to apply the new content, or destroy the unit first" },
        );
      }
      created = known === undefined;
      if (known?.value.hash === hash) return [];
      checkPodChange(name, content, this.#view);
      const file = nextFile(this.#view, name, { content, hash });
      return [putOp(this.#keys.unit(name), encodeRecord("unit", file))];
    });
    return { created };
  }

  async setDesired(name: string, desired: Desired, options: ChangeOptions = {}): Promise<void> {
    await this.#change(name, desired, options, (known) => {
      if (known === undefined) throw unknownUnit(name);
      return [];
    });
  }

  /**
   * Writes a unit's desired state, together with the operations that `also` returns for the unit's
   * current record. Retries if another node has changed the unit or its desired state since the
   * view saw them.
   */
  async #change(
    name: string,
    desired: Desired,
    { fencing, again = false }: ChangeOptions,
    also: (known: ReturnType<ClusterView["units"]["get"]>) => RequestOp[],
  ): Promise<void> {
    const source = { keys: this.#keys, view: this.#view };
    for (let attempt = 1; ; attempt++) {
      refuseUnreadable(unreadableOfUnit(this.#view, name));
      const known = this.#view.units.get(name);
      const wanted = this.#view.desired.get(name);
      const fileWrites = also(known);
      const start = { cause: "command", again, hasNewFile: fileWrites.length > 0 } as const;
      const writes = [...fileWrites, requestOp(source, name, desired, start)];
      const fence = fencing?.();
      const result = await this.#store.txn({
        compare: [
          unchanged(this.#keys.unit(name), known?.modRevision ?? 0),
          unchanged(this.#keys.desired(name), wanted?.modRevision ?? 0),
          ...(fence ? [fence.compare] : []),
        ],
        success: [...writes, ...(fence ? [fence.write] : [])],
      });
      await this.#view.reaches(result.revision);
      if (result.succeeded) return;
      if (attempt >= (fence ? FENCED_ATTEMPTS : ATTEMPTS)) break;
    }
    throw new NodeError("unit-differs", `unit ${name} is being changed by another client`, {
      reason: "contention",
      hint: "check its state and try again",
    });
  }

  /** All changes in one transaction. */
  async changeMetadata(changes: readonly MetadataChange[]): Promise<void> {
    const machines = new Set(changes.map(({ machine }) => machine));
    await this.#override([...machines], (machine, { metadata, ...rest }) => {
      const own = changes.filter((change) => change.machine === machine);
      const changed = own.map(({ key, value }): [string, string] => [key, value]);
      return { ...rest, metadata: { ...metadata, ...Object.fromEntries(changed) } };
    });
  }

  /** Sets a machine to active, cordoned or draining. A drain moves `atOnce` units at a time. */
  async setAvailability(
    machine: string,
    availability: Availability,
    atOnce: number,
  ): Promise<void> {
    await this.#override([machine], (_, known) => ({ ...known, availability, atOnce }));
  }

  /** Updates the overrides of machines, retrying on concurrent changes. */
  async #override(
    machines: readonly string[],
    change: (machine: string, known: OverrideRecord) => OverrideRecord,
  ): Promise<void> {
    for (let attempt = 1; machines.length > 0; attempt++) {
      const compare: Compare[] = [];
      const success: RequestOp[] = [];
      for (const machine of machines) {
        refuseUnreadable(unreadableOfMachine(this.#view, machine));
        const known = this.#view.overrides.get(machine);
        const key = this.#keys.override(machine);
        const record = change(machine, known?.value ?? { metadata: {} });
        compare.push(unchanged(key, known?.modRevision ?? 0));
        success.push(putOp(key, encodeRecord("override", record)));
      }
      const result = await this.#store.txn({ compare, success });
      await this.#view.reaches(result.revision);
      if (result.succeeded) return;
      if (attempt === ATTEMPTS_MAX) {
        throw new NodeError("failed", "cannot update machines: too many concurrent changes", {
          hint: "try again",
        });
      }
    }
  }

  /**
   * Replaces the rollout record that the view has. Throws `unit-differs` if it has changed since.
   */
  async putRollout(name: string, rollout: RolloutRecord, fencing?: Fencing): Promise<void> {
    refuseUnreadable(unreadableOfUnit(this.#view, name));
    const key = this.#keys.rollout(name);
    const current = (): number => this.#view.rollouts.get(name)?.modRevision ?? 0;
    const known = current();
    for (let attempt = 1; ; attempt++) {
      const fence = fencing?.();
      const result = await this.#store.txn({
        compare: [unchanged(key, known), ...(fence ? [fence.compare] : [])],
        success: [putOp(key, encodeRecord("rollout", rollout)), ...(fence ? [fence.write] : [])],
      });
      await this.#view.reaches(result.revision);
      if (result.succeeded) return;
      if (fence === undefined || current() !== known || attempt === FENCED_ATTEMPTS) break;
    }
    throw new NodeError("unit-differs", `the rollout of ${name} was changed concurrently`, {
      reason: "contention",
      hint: "check its state and try again",
    });
  }

  /** Writes a token, and deletes as many of the `instead` tokens as fit into the transaction. */
  async putToken(
    id: string,
    token: TokenRecord,
    { instead }: { readonly instead: readonly string[] },
  ): Promise<void> {
    const forgotten = instead
      .slice(0, deletionsMax(this.#store))
      .map((old) => deleteOp(this.#keys.token(old)));
    const success = [putOp(this.#keys.token(id), encodeRecord("token", token)), ...forgotten];
    const { revision } = await this.#store.txn({ compare: [], success });
    await this.#view.reaches(revision);
  }

  async revokeToken(id: string): Promise<void> {
    const { revision } = await this.#store.delete(this.#keys.token(id));
    await this.#view.reaches(revision);
  }

  async destroy(name: string): Promise<void> {
    if (this.#view.isAbsent("unit", name)) throw unknownUnit(name);
    refuseDashboardUnit("destroy", name);
    refusePodContainer(name, this.#view);
    const success = [
      ...keepVersionOps(this.#keys, this.#view, name),
      ...destroyOps(this.#keys, name),
    ];
    const result = await this.#store.txn({ compare: [], success });
    await this.#view.reaches(result.revision);
  }
}

/** Builds the write of a request for a desired state. See {@link requestedRecord}. */
export function requestOp(
  { keys, view }: Omit<RegistryOptions, "store">,
  name: string,
  state: Desired,
  start: Omit<Start, "id">,
): RequestOp {
  const record = requestedRecord(view, name, state, { ...start, id: randomUUID() });
  return putOp(keys.desired(name), encodeRecord("desired", record));
}

/** Builds the write of a desired state that starts no run, and so needs no cause. */
export function desireOp(
  source: Omit<RegistryOptions, "store">,
  name: string,
  state: Exclude<Desired, "launched">,
): RequestOp {
  return requestOp(source, name, state, { cause: "cluster" });
}

/** Returns the operations that delete all records of a unit or template. */
export function destroyOps(keys: RegistryKeys, name: string): RequestOp[] {
  const owned = Object.values(keys.kinds).filter(
    (kind) => kind.belongsToTemplate && name.includes("@."),
  );
  return [
    deleteOp(keys.unit(name)),
    deleteOp(keys.desired(name)),
    deleteOp(keys.schedule(name)),
    deleteOp(keys.rollout(name)),
    deleteOp(keys.finished(name)),
    deleteOp(keys.failure(name)),
    deleteOp(keys.timer(name)),
    deleteOp(keys.of("departure", name)),
    ...owned.map(({ folder }) => deleteOp(`${keys.prefix}${folder}/${name}`)),
  ];
}

/**
 * Returns the write that goes with the removal of an instance whose failed version was kept. Its template gets
 * that version, or the next instance would start the earlier one.
 */
export function keepVersionOps(keys: RegistryKeys, view: ClusterView, name: string): RequestOp[] {
  const template = name.includes("@") ? parseUnitName(name).template : undefined;
  if (template === undefined || template === name) return [];
  const [own, kept] = [view.units.get(template), view.units.get(name)?.value];
  if (!own || !kept || unitWithKeptVersion(template, view) !== name) return [];
  // A file that was submitted since the rollout began is newer still.
  if (own.value.hash !== view.rollouts.get(template)?.value.before[template]) return [];

  const key = keys.unit(template);
  const file = nextFile(view, template, { content: kept.content, hash: kept.hash });
  const success = [putOp(key, encodeRecord("unit", file))];
  return nested([{ compare: [unchanged(key, own.modRevision)], success }]);
}

/** Builds the error for restarting a unit that is not launched. */
export function notLaunched(name: string): NodeError {
  return new NodeError(
    "not-launched",
    `cannot restart ${name}: its desired state is not launched`,
    {
      hint: `flotilla start ${name}`,
    },
  );
}

export function unknownUnit(name: string): NodeError {
  return new NodeError("unknown-unit", `unit ${name} is not in the cluster`, {
    hint: "flotilla list-unit-files lists the units",
  });
}
