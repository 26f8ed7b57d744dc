import { randomBytes, timingSafeEqual } from "node:crypto";
import type { SecretInfo, SecretKind } from "@flotilla/client";
import { SECRET_BYTES_MAX } from "@flotilla/internal";
import { projectOfStoredFile } from "@flotilla/internal/compose";
import type { Compare, KeyValue, RequestOp } from "@flotilla/kv";
import { NodeError } from "../../errors.js";
import { type Claim, claimFence, claimsOn, describeHolders } from "../../state/data/claims.js";
import { retainedReferences } from "../../state/data/retained.js";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { deleteOp, noneUnder, putOp, unchanged } from "../../state/writes/registry.js";
import type { Sealer } from "./sealer.js";
import { referenceOf, type SecretRecord, type Use, usesOf, valueId } from "./usage.js";

/** The parts of the daemon that {@link Vault} uses. */
export interface VaultOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly sealer: Sealer;
  readonly removalGuards?: readonly RemovalGuard[];
  readonly valueGuards?: readonly ValueGuard[];
}

/** Throws NodeError if another feature still needs the secret or config file. */
export type RemovalGuard = (kind: SecretKind, name: string) => void;

/** Throws NodeError if a secret or config file must not get this value. */
export type ValueGuard = (kind: SecretKind, name: string, value: Uint8Array) => void;

/** How often a write is tried if other writes overtake it. */
const ATTEMPTS = 10;

/** The store key of an encrypted value. */
export function valueKey(keys: RegistryKeys, id: string): string {
  return `${keys.privatePrefix}values/${id}`;
}

/** Conditions that hold if no unit or rollout was written after the view's revision. */
export function noNewUses(keys: RegistryKeys, view: ClusterView): Compare[] {
  return [keys.unit(""), keys.rollout("")].map((prefix) => ({
    ...noneUnder(prefix),
    target: "mod",
    result: "less",
    revision: view.revision + 1,
  }));
}

/** Returns the operations that delete a secret or config file with all its versions. */
export function removalOps(keys: RegistryKeys, kind: SecretKind, name: string): RequestOp[] {
  const { key, rangeEnd = key } = noneUnder(valueKey(keys, valueId(referenceOf(kind, name), "")));
  return [deleteOp(keys.of(kind, name)), { type: "delete", request: { key, rangeEnd } }];
}

/** The error for a secret or config file that does not exist. */
export function unknownSecret(kind: SecretKind, name: string): NodeError {
  return new NodeError("not-found", `${kind} ${name} does not exist`, {
    hint: `\`flotilla ${kind} ls\` lists them`,
  });
}

/** The cluster's secrets and config files: metadata in ordinary records, values encrypted beside them. */
export class Vault {
  readonly #options: VaultOptions;

  constructor(options: VaultOptions) {
    this.#options = options;
  }

  /** Lists the metadata by name. Works on any machine. */
  list(kind: SecretKind): SecretInfo[] {
    const { view } = this.#options;
    const uses = usesOf(view);
    const retained = retainedReferences(view);
    return [...view.records[kind]]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, { value }]) => ({
        ...describe(name, value, uses.get(referenceOf(kind, name))),
        ...(retained.has(referenceOf(kind, name)) && { retained: true }),
      }));
  }

  /** Decrypts one version. Throws NodeError if it is gone or the key is missing. */
  async read(id: string, signal?: AbortSignal): Promise<Uint8Array> {
    const { store, keys, sealer } = this.#options;
    const key = valueKey(keys, id);
    // A version never changes, so any member that has it may answer, even without a quorum.
    const found =
      (await store.range(key, { serializable: true, ...(signal && { signal }) })).kvs[0] ??
      (await store.get(key, signal && { signal }));
    if (found !== null) return await sealer.unseal(key, found.value);
    throw new NodeError("not-found", `${id} was removed`, {
      hint: "set it again; the units that use it are then updated",
    });
  }

  /** Stores a new version, unless the current one has this value. */
  async set(
    kind: SecretKind,
    name: string,
    value: Uint8Array,
  ): Promise<{ readonly info: SecretInfo; readonly changed: boolean }> {
    const { store, keys, view, sealer } = this.#options;
    if (value.length > SECRET_BYTES_MAX) {
      const message = `${kind} ${name} has ${value.length} bytes; the limit is ${SECRET_BYTES_MAX}`;
      throw new NodeError("bad-request", message, { hint: "put large files into an image" });
    }
    const reference = referenceOf(kind, name);
    const key = keys.of(kind, name);
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const known = view.records[kind].get(name);
      const last = known?.value.versions.at(-1);
      const changed = last === undefined || !(await this.#equals(valueId(reference, last), value));
      const version = `${Number.parseInt(last ?? "0", 10) + 1}-${randomBytes(4).toString("hex")}`;
      const id = valueId(reference, version);
      const now = Date.now();
      const record: SecretRecord = {
        createdAt: now,
        ...known?.value,
        versions: [...(known?.value.versions ?? []), version],
        updatedAt: now,
        ...(kind === "config" ? { size: value.length } : {}),
      };
      const success: RequestOp[] = [];
      if (changed) {
        for (const guard of this.#options.valueGuards ?? []) guard(kind, name, value);
        const sealed = await sealer.seal(valueKey(keys, id), value);
        success.push(putOp(key, encodeRecord(kind, record)), {
          type: "put",
          request: { key: Buffer.from(valueKey(keys, id)), value: sealed },
        });
      } else if (known && attempt === 0 && projectOfStoredFile(name) !== undefined) {
        // A write restarts the grace period of the sweep. After a conflict, another write has done so.
        success.push(putOp(key, encodeRecord(kind, known.value)));
      }
      const compare = [unchanged(key, known?.modRevision ?? 0)];
      const result = await store.txn({ compare, success });
      await (result.succeeded && success.length === 0 ? undefined : view.reaches(result.revision));
      if (!result.succeeded) continue;
      const stored = changed || known === undefined ? record : known.value;
      return { info: describe(name, stored, usesOf(view).get(reference)), changed };
    }
    throw contended(kind, name);
  }

  /** Removes all versions. Throws NodeError if a unit or a deployment uses it or, without `force`, a rollback would. */
  async remove(kind: SecretKind, name: string, force: boolean): Promise<void> {
    const { store, keys, view } = this.#options;
    const key = keys.of(kind, name);
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      await view.refresh();
      const known = view.records[kind].get(name);
      if (known === undefined) throw unknownSecret(kind, name);
      for (const guard of this.#options.removalGuards ?? []) guard(kind, name);
      refuseInUse(`${kind} ${name}`, claimsOn(view, `${kind}:${name}`), force);
      const claims = claimFence(this.#options);
      const result = await store.txn({
        compare: [unchanged(key, known.modRevision), ...noNewUses(keys, view), claims.compare],
        success: [claims.write, ...removalOps(keys, kind, name)],
      });
      if (result.succeeded) return await view.reaches(result.revision);
    }
    throw contended(kind, name);
  }

  /** Tells whether another feature's settings need a secret or config file. */
  isGuarded(kind: SecretKind, name: string): boolean {
    try {
      for (const guard of this.#options.removalGuards ?? []) guard(kind, name);
      return false;
    } catch (error) {
      if (!NodeError.is(error)) throw error;
      return true;
    }
  }

  /** A version that cannot be decrypted differs from every value, so that `set` repairs it. */
  async #equals(id: string, value: Uint8Array): Promise<boolean> {
    const current = await this.read(id).catch((error: unknown) => {
      if (!NodeError.is(error)) throw error;
    });
    return current?.length === value.length && timingSafeEqual(current, value);
  }
}

function describe(name: string, record: SecretRecord, uses: readonly Use[] = []): SecretInfo {
  const { versions, size, createdAt, updatedAt } = record;
  const current = versions.at(-1) ?? "";
  const units = uses.filter(({ by }) => by === "unit");
  return {
    name,
    version: Number.parseInt(current, 10),
    ...(size === undefined ? {} : { size }),
    createdAt,
    updatedAt,
    units: namesOf(units),
    outdated: namesOf(units.filter(({ version }) => version !== current)),
  };
}

function namesOf(uses: readonly Use[]): string[] {
  return [...new Set(uses.map(({ name }) => name))].sort();
}

/** A value that has leaked must be removable at once, so `force` overrides even a checkpoint. */
function refuseInUse(what: string, claims: readonly Claim[], force: boolean): void {
  const current = claims.filter(({ type }) => type !== "revision" && type !== "checkpoint");
  if (current[0] !== undefined) {
    const message = `cannot remove ${what}: used by ${describeHolders(current)}`;
    throw new NodeError("unit-differs", message, { hint: current[0].hint });
  }
  if (claims.length === 0 || force) return;
  const checkpoints = claims.filter(({ type }) => type === "checkpoint");
  const holders =
    checkpoints.length > 0
      ? describeHolders(checkpoints)
      : `a rollback of ${describeHolders(claims)}`;
  const message = `cannot remove ${what}: ${holders} would need it`;
  throw new NodeError("unit-differs", message, { hint: "use --force to remove it anyway" });
}

function contended(kind: SecretKind, name: string): NodeError {
  const message = `cannot change ${kind} ${name}: too many concurrent changes`;
  return new NodeError("unit-differs", message, { reason: "contention", hint: "try again" });
}
