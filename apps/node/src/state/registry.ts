import { createHash, randomUUID } from "node:crypto";
import type { Compare, KeyValue, RequestOp } from "@flotilla/kv";
import { NodeError } from "../errors.js";
import { deletionsMax } from "../store/txn-limit.js";
import type { ClusterView } from "./cluster-view.js";
import type { RegistryKeys } from "./keys.js";
import { isDown } from "./launch.js";
import { checkPodChange, refusePodContainer } from "./pods.js";
import {
  type Availability,
  type Desired,
  encodeRecord,
  type OverrideRecord,
  type RolloutRecord,
  type TokenRecord,
} from "./records.js";
import { refuseUnreadable, unreadableOfMachine, unreadableOfUnit } from "./unreadable.js";

/** Of a change that others may make at the same time. */
const ATTEMPTS = 5;

/** fleet's identity of a unit file: SHA-1 over its bytes, hex. */
export function unitHash(content: string): string {
  return createHash("sha1").update(content, "utf8").digest("hex");
}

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

/** Puts the key, which must exist, as it is: only its revision is new. */
export function touchOp(key: string): RequestOp {
  const kept = { value: utf8(""), ignoreValue: true, ignoreLease: true };
  return { type: "put", request: { key: utf8(key), ...kept } };
}

/** Holds while the key stands as it was at `modRevision`; 0 means "does not exist". */
export function unchanged(key: string, modRevision: number): Compare {
  return { key: utf8(key), target: "mod", result: "equal", revision: modRevision };
}

/** Holds while the key exists. */
export function isThere(key: string): Compare {
  return { key: utf8(key), target: "create", result: "greater", revision: 0 };
}

/** Holds while the key is the one created at `createRevision`, whatever was put since. */
export function sameCreation(key: string, createRevision: number): Compare {
  return { key: utf8(key), target: "create", result: "equal", revision: createRevision };
}

/** Holds while no key has this prefix. */
export function noneUnder(prefix: string): Compare {
  const end = utf8(prefix);
  end[end.length - 1]! += 1;
  return { key: utf8(prefix), rangeEnd: end, target: "create", result: "equal", revision: 0 };
}

/** How often a change is tried that others overtake. */
const ATTEMPTS_MAX = 10;

export interface RegistryOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
}

/** A machine's metadata key gets a value through the API; "" takes the key away. */
export interface MetadataChange {
  readonly machine: string;
  readonly key: string;
  readonly value: string;
}

/** What the API writes: units and what is wanted of them. Each call is one transaction. */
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
    options: { readonly replace: boolean },
  ): Promise<{ readonly created: boolean }> {
    const hash = unitHash(content);
    let created = false;
    await this.#change(name, desired, (known) => {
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
      return [
        putOp(this.#keys.unit(name), encodeRecord("unit", { ...known?.value, content, hash })),
      ];
    });
    return { created };
  }

  async setDesired(name: string, desired: Desired): Promise<void> {
    await this.#change(name, desired, (known) => {
      if (known === undefined) throw unknownUnit(name);
      return [];
    });
  }

  /**
   * Writes what is wanted of a unit, and with it what `also` gives for the unit as it is known here. Where the
   * view was behind (another node has just changed the unit, or what is wanted), it is done anew.
   */
  async #change(
    name: string,
    desired: Desired,
    also: (known: ReturnType<ClusterView["units"]["get"]>) => RequestOp[],
  ): Promise<void> {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      refuseUnreadable(unreadableOfUnit(this.#view, name));
      const known = this.#view.units.get(name);
      const wanted = this.#view.desired.get(name);
      const result = await this.#store.txn({
        compare: [
          unchanged(this.#keys.unit(name), known?.modRevision ?? 0),
          unchanged(this.#keys.desired(name), wanted?.modRevision ?? 0),
        ],
        success: [...also(known), desireOp({ keys: this.#keys, view: this.#view }, name, desired)],
      });
      await this.#view.reaches(result.revision);
      if (result.succeeded) return;
    }
    throw new NodeError("unit-differs", `unit ${name} is being changed by another client`, {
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

  /** Whether a machine takes units, keeps them, or gives them away, `atOnce` at a time. */
  async setAvailability(
    machine: string,
    availability: Availability,
    atOnce: number,
  ): Promise<void> {
    await this.#override([machine], (_, known) => ({ ...known, availability, atOnce }));
  }

  /** Changes what is set for machines, and tries again when somebody else's change came between. */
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

  /** Writes a rollout in place of the one that is known; throws `unit-differs` when that changed. */
  async putRollout(name: string, rollout: RolloutRecord): Promise<void> {
    refuseUnreadable(unreadableOfUnit(this.#view, name));
    const key = this.#keys.rollout(name);
    const known = this.#view.rollouts.get(name)?.modRevision ?? 0;
    const result = await this.#store.txn({
      compare: [unchanged(key, known)],
      success: [putOp(key, encodeRecord("rollout", rollout))],
    });
    await this.#view.reaches(result.revision);
    if (!result.succeeded) {
      throw new NodeError("unit-differs", `the rollout of ${name} was changed concurrently`, {
        hint: "check its state and try again",
      });
    }
  }

  /** Writes a token, and forgets others, as many as go into one transaction. */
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
    const exists = this.#view.units.has(name) || this.#view.unreadable.has(`units/${name}`);
    if (!exists) throw unknownUnit(name);
    refusePodContainer(name, this.#view);
    const result = await this.#store.txn({ compare: [], success: destroyOps(this.#keys, name) });
    await this.#view.reaches(result.revision);
  }
}

/** Launching what is not launched, or is down since, is another run; asking for it again is not. */
export function desireOp(
  { keys, view }: Omit<RegistryOptions, "store">,
  name: string,
  state: Desired,
): RequestOp {
  const known = view.desired.get(name)?.value;
  const again = state === "launched" && (known?.state !== "launched" || isDown(view, name));
  const record = again ? { ...known, state, run: randomUUID() } : { ...known, state };
  return putOp(keys.desired(name), encodeRecord("desired", record));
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

/** Of a unit that is to be restarted. */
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
