import { instanceKey, instanceLabel, servicePrefix } from "@flotilla/discovery";
import type { AccessPolicy, AppliedState, KeyRange } from "@flotilla/kv";
import type { UnitModel } from "@flotilla/units";
import { splitKey } from "../../../state/keys.js";
import type { RecordKind, WorkerWrite } from "../../../state/kinds/kind.js";
import { belongsOn } from "../../../state/placement/belongs-on.js";
import { decodeAs, decodeRecord, type Records } from "../../../state/records.js";
import { fileOn } from "../../../state/rollouts/file-on.js";
import { ContainerStores, storesPrefix } from "../../../state/units/container-stores.js";
import { contains, folderRange, keyRange, keyText, singleKey, storeKey } from "./key-ranges.js";
import type { PolicyContext } from "./policy-context.js";

const DISCOVERY = "/skydns/";
const MACHINE_ID = /^[0-9a-f]{32}$/;

/**
 * The policy of a worker. It reads the cluster state and discovery, but not the peer key or the
 * private prefix. It writes only its own records and DNS entries, and uses only their leases. It also
 * reads and writes the stores that its containers use.
 */
export function workerPolicy(
  context: PolicyContext,
  state: AppliedState,
  machineId: string,
): AccessPolicy {
  const readable = [folderRange(context.keys.prefix), folderRange(DISCOVERY)];
  const writes = new WorkerWrites(context, state, machineId);
  const isInOwnStore = ownStores(context, machineId);
  return {
    reason: `machine ${machineId} is a worker and may write only its own records`,
    features: ["keys", "leases", "status"],
    // Otherwise `etcdctl auth enable` would cut off every worker.
    isExemptFromRoles: true,
    masked: [storeKey(context.keys.peerKey)],
    mayRead: (range) => readable.some((each) => contains(each, range)) || isInOwnStore(range),
    mayPut: (key, value) => isInOwnStore(keyRange(key)) || writes.mayPut(keyText(key), value),
    mayDelete(range) {
      if (isInOwnStore(range)) return true;
      const key = singleKey(range);
      return key !== undefined && writes.owns(keyText(key));
    },
  };
}

/**
 * Returns a check for ranges within the store of one of the worker's units. A store stays accessible for
 * the life of the connection, because a unit that was unscheduled gives up its locks while it stops.
 */
function ownStores(context: PolicyContext, machineId: string): (range: KeyRange) => boolean {
  const prefix = storesPrefix(context.keys);
  const start = storeKey(prefix);
  const stores = new ContainerStores(context.models);
  const granted = new Set<string>();
  return (range) => {
    if (!range.from.startsWith(start)) return false;
    const [name = ""] = range.from.slice(start.length).split("/", 1);
    if (!contains(folderRange(`${prefix}${name}/`), range)) return false;
    const view = context.view();
    if (!granted.has(name) && view && stores.isUsedOn(view, name, machineId)) granted.add(name);
    return granted.has(name);
  };
}

class WorkerWrites {
  readonly #context: PolicyContext;
  readonly #state: AppliedState;
  readonly #id: string;
  readonly #machineNames: string;

  constructor(context: PolicyContext, state: AppliedState, machineId: string) {
    this.#context = context;
    this.#state = state;
    this.#id = machineId;
    this.#machineNames = servicePrefix("machines", context.domain);
  }

  /** Whether the key is the worker's to delete. */
  owns(key: string): boolean {
    if (!key.startsWith(DISCOVERY)) return this.#ownKind(key) !== undefined;
    if (key.startsWith(this.#machineNames)) return key.endsWith(`/${this.#id}`);
    return this.#publishedUnit(key, this.#state.get(key)) !== undefined;
  }

  mayPut(key: string, value: Uint8Array): boolean {
    if (key.startsWith(this.#machineNames)) {
      const [label = "", ...rest] = key.slice(this.#machineNames.length).split("/");
      return rest.join("/") === this.#id && this.#mayUseName(label);
    }
    if (key.startsWith(DISCOVERY)) {
      const unit = this.#publishedUnit(key, value);
      return unit !== undefined && (this.owns(key) || this.#providesService(unit, key));
    }
    if (this.#isAnswer(key, value)) return true;
    const kind = this.#ownKind(key);
    if (kind === "finished") return decodeRecord(kind, value)?.machine === this.#id;
    if (kind === undefined) return false;
    if (kind !== "machine") return this.#kindAllows(this.#context.keys.kinds[kind], key, value);
    const record = decodeRecord(kind, value);
    return record?.id === this.#id && record.name !== "" && this.#mayUseName(record.name);
  }

  /** The kind of the record at this key, if the kind's `writer` lets this worker write it. */
  #ownKind(key: string): keyof Records | undefined {
    const { keys } = this.#context;
    const [folder = "", ...parts] = splitKey(keys, key);
    const kind = keys.kindIn(folder);
    if (kind === undefined) return undefined;
    const { writer } = keys.kinds[kind];
    if (writer === "host") return this.#runs(parts.join("/")) ? kind : undefined;
    if (writer !== "machine" || parts.pop() !== this.#id) return undefined;
    // Readers take the machine from a fixed position, so `states/UNIT/OTHER/SELF` would count for OTHER.
    const depth = kind === "machine" ? 0 : 1;
    return parts.length <= depth && !parts.some((part) => MACHINE_ID.test(part)) ? kind : undefined;
  }

  #isAnswer(key: string, value: Uint8Array): boolean {
    const { keys } = this.#context;
    const name = keys.kindIn(splitKey(keys, key)[0] ?? "");
    const kind = name && keys.kinds[name];
    if (kind?.mayAnswer === undefined) return false;
    const write = this.#writeOf(kind, key, value);
    return write !== undefined && kind.mayAnswer(write, this.#id);
  }

  #kindAllows(kind: RecordKind, key: string, value: Uint8Array): boolean {
    if (kind.mayWrite === undefined) return true;
    const write = this.#writeOf(kind, key, value);
    return write !== undefined && kind.mayWrite(write);
  }

  /** Returns undefined if the value is not a record of the kind. */
  #writeOf(kind: RecordKind, key: string, value: Uint8Array): WorkerWrite<never> | undefined {
    const { keys, models } = this.#context;
    const [, unit = ""] = splitKey(keys, key);
    const view = this.#context.view();
    const file = view && fileOn(view, unit, this.#id);
    const model = file && models.get(unit, file).model;
    const isHere = this.#hosts(unit, model);
    const [record, stored] = [value, this.#state.get(key)].map(
      (bytes) => bytes && decodeAs(kind, bytes),
    );
    const write = { record, stored, model: isHere ? model : undefined, content: file?.content };
    return record === undefined ? undefined : (write as WorkerWrite<never>);
  }

  /** The store's own schedule is newer than the view's. */
  #hosts(unit: string, model: UnitModel | undefined): boolean {
    const view = this.#context.view();
    return view && model?.fleet.global ? belongsOn(model, this.#id, view) : this.#runs(unit);
  }

  #runs(unit: string): boolean {
    const placement = this.#state.get(this.#context.keys.schedule(unit));
    return placement !== undefined && decodeRecord("schedule", placement)?.machine === this.#id;
  }

  /** A worker may use the name that it joined with, or one that no other machine has. */
  #mayUseName(name: string): boolean {
    const view = this.#context.view();
    if (view === undefined || name === "") return false;
    const isSame = (other: string | undefined): boolean =>
      !!other && instanceLabel(other) === instanceLabel(name);
    if (isSame(view.records.member.get(this.#id)?.value.name)) return true;
    const members = [...view.records.member].filter(([, { value }]) => value.removed !== true);
    return ![...members, ...view.machines].some(
      ([id, { value }]) => id !== this.#id && isSame(value.name),
    );
  }

  /** The unit of a discovery entry, if the entry's ID (`UNIT@MACHINE`) names this worker. */
  #publishedUnit(key: string, value: Uint8Array | undefined): string | undefined {
    const id = entryId(value);
    const suffix = `@${this.#id.slice(0, 8)}`;
    if (!id?.endsWith(suffix) || !key.endsWith(`/${instanceLabel(id)}`)) return undefined;
    return id.slice(0, -suffix.length);
  }

  /** Whether the unit belongs on this worker and declares the service that the key is in. */
  #providesService(unit: string, key: string): boolean {
    const { models, domain } = this.#context;
    const view = this.#context.view();
    const file = view && fileOn(view, unit, this.#id);
    const model = file && models.get(unit, file).model;
    const service = model?.flotilla.service;
    if (service === undefined || !this.#hosts(unit, model)) return false;
    return key === instanceKey(service, `${unit}@${this.#id.slice(0, 8)}`, domain);
  }
}

function entryId(value: Uint8Array | undefined): string | undefined {
  try {
    const { id } = JSON.parse(Buffer.from(value ?? []).toString("utf8")) as { id?: unknown };
    return typeof id === "string" ? id : undefined;
  } catch {
    return undefined;
  }
}
