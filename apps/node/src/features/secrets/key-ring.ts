import { sleep } from "@flotilla/internal";
import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import { NodeError } from "../../errors.js";
import { limited } from "../../limited.js";
import { PassLoop } from "../../pass-loop.js";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { deleteOp, putOp, unchanged } from "../../state/writes/registry.js";
import {
  type ClusterKey,
  formatClusterKey,
  keyIdOf,
  newClusterKey,
  seal,
  unseal,
} from "./cluster-key.js";
import { KeyFiles } from "./key-files.js";
import {
  type AskManager,
  askKeyHolders,
  CURRENT_KEY,
  currentKeyId,
  keyHolders,
  managersOf,
  missingKey,
  retiredKeyIds,
} from "./managers.js";
import { labelOf, type Sealer } from "./sealer.js";
import { TransportKey } from "./transport-key.js";

/** The parts of the daemon that {@link KeyRing} uses. */
export interface KeyRingOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly machineId: string;
  /** The path of the key file. */
  readonly file: string;
  /** An `engine` uses an external store and may lead. It is a manager if the cluster has no `member`. */
  readonly role: "member" | "engine" | "worker";
  /** The number of members of the embedded store. */
  readonly memberCount: () => number;
  readonly ask: AskManager;
  readonly log: Logger;
}

/** The label under which managers wrap the cluster key for each other. */
const KEY_LABEL = "cluster key";
/** How long a call waits for the key to arrive here or on other managers. */
const WAIT_MS = 15_000;
const RETRY_MS = 2_000;

/**
 * Keeps the cluster key on every manager and off every worker. Each manager publishes its transport
 * key and the ID of the key on its disk. One that lacks the key fetches it from one that has it.
 */
export class KeyRing implements Sealer, AsyncDisposable {
  readonly transport: TransportKey = new TransportKey();
  readonly #options: KeyRingOptions;
  readonly #closing = new AbortController();
  readonly #files: KeyFiles;
  #lease: () => bigint | undefined = () => undefined;
  #loop: PassLoop | undefined;
  /** Serializes changes to the key file. */
  #changes: Promise<unknown> = Promise.resolve();

  constructor(options: KeyRingOptions) {
    this.#options = options;
    this.#files = new KeyFiles(options.file);
  }

  /** Starts the background task. `lease` returns the machine's current lease. */
  start(lease: () => bigint | undefined): void {
    const { view, log } = this.#options;
    this.#lease = lease;
    const loop = new PassLoop({
      task: "synchronize the cluster key",
      pass: () => this.#pass(),
      intervalMs: RETRY_MS,
      log,
      // A manager's pass fails for as long as it lacks a key, and needs a lease to announce one.
      rest: { when: () => lease() !== undefined, until: [view] },
    });
    this.#loop = loop;
    let seen = "";
    const stop = view.onChange(() => {
      const revisions = [...view.records.secretManager.values()].map((one) => one.modRevision);
      const state = `${view.records.secretKey.get(CURRENT_KEY)?.modRevision} ${revisions.join()}`;
      if (state !== seen) loop.wake();
      seen = state;
    });
    this.#closing.signal.addEventListener("abort", stop);
    loop.wake();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort();
    await this.#loop?.[Symbol.asyncDispose]();
  }

  /** Tells whether this machine may hold the key. */
  get isManager(): boolean {
    const { role, view } = this.#options;
    if (role !== "engine") return role === "member";
    return !managersOf(view).some(({ embedded }) => embedded);
  }

  /** Tells whether this machine can decrypt without asking another. */
  get hasKey(): boolean {
    return this.#key !== undefined;
  }

  /** How many managers must have a key on disk before it encrypts anything. */
  get copiesNeeded(): number {
    const { view, memberCount } = this.#options;
    return memberCount() > 2 || managersOf(view).length > 1 ? 2 : 1;
  }

  /** The cluster key, if it is on this machine's disk. */
  get #key(): ClusterKey | undefined {
    return this.#files.get(currentKeyId(this.#options.view));
  }

  /** Throws NodeError on a worker. */
  requireManager(): void {
    if (this.isManager) return;
    const { view } = this.#options;
    const apis = managersOf(view).flatMap(({ id }) => view.machines.get(id)?.value.api ?? []);
    throw new NodeError("not-allowed", "this machine is a worker, and only managers keep secrets", {
      hint: `run the command on a manager, or give --endpoint ${apis.join(",") || "MANAGER"}`,
    });
  }

  async seal(storeKey: string, value: Uint8Array): Promise<Uint8Array> {
    const label = labelOf(this.#options.keys, storeKey);
    const key = await this.obtain();
    await this.#replicated();
    // A rotation may have switched keys during the wait.
    return seal(this.#key ?? key, label, value);
  }

  async unseal(storeKey: string, sealed: Uint8Array): Promise<Uint8Array> {
    const current = await this.obtain();
    const label = labelOf(this.#options.keys, storeKey);
    return unseal(this.#files.get(keyIdOf(sealed)) ?? current, label, sealed);
  }

  /** Returns the text of the cluster key and the retired ones, which opens every earlier backup. */
  async export(): Promise<string> {
    const { view } = this.#options;
    const key = await this.obtain();
    // A backup that was just taken may already use the next key, although this view does not.
    const next = view.records.secretKey.get(CURRENT_KEY)?.value.rotation?.next;
    const others = [next, ...retiredKeyIds(view)].flatMap((id) => this.#files.get(id) ?? []);
    return [key, ...others].map(formatClusterKey).join("");
  }

  /** Creates the next key of a rotation, and announces that this manager has it. Returns its ID. */
  createNext(): Promise<string> {
    return this.#exclusively(async () => {
      const key = newClusterKey();
      await this.#files.add(key);
      await this.#announce();
      return key.id;
    });
  }

  /** Returns the cluster key, after creating or fetching it if necessary. */
  async obtain(): Promise<ClusterKey> {
    this.requireManager();
    // Without a quorum, the background task has not read the file.
    if (this.#options.view.isSaved) await this.#exclusively(() => this.#load());
    const known = this.#key;
    if (known !== undefined) return known;
    const key = await this.#exclusively(async () => {
      await this.#catchUp();
      await this.#load();
      if (currentKeyId(this.#options.view) === undefined) await this.#create();
      return this.#key ?? (await this.#fetchCurrent());
    });
    this.#loop?.wake();
    return key;
  }

  /** Installs the keys of an export. Throws NodeError if the cluster uses none of them. */
  async import(given: readonly [ClusterKey, ...ClusterKey[]]): Promise<void> {
    const { view } = this.#options;
    this.requireManager();
    await this.#exclusively(async () => {
      await this.#catchUp();
      const expected = currentKeyId(view) ?? given[0].id;
      const key = given.find(({ id }) => id === expected);
      if (key === undefined) {
        throw new NodeError(
          "bad-request",
          `this is key ${given[0].id}; the cluster uses ${expected}`,
          {
            hint: "import the key of the cluster from which the backup was taken",
          },
        );
      }
      await this.#files.setPrimary(key);
      for (const other of given) await this.#files.add(other);
    });
    await this.obtain();
    await this.#replicated();
  }

  /** Abandons a lost key, so that the next use creates one. Throws NodeError if a manager has it. */
  async reset(): Promise<void> {
    const { view, store, keys } = this.#options;
    this.requireManager();
    await view.refresh();
    await this.#exclusively(() => this.#load());
    const record = view.records.secretKey.get(CURRENT_KEY);
    if (record === undefined) return;
    if (this.hasKey || keyHolders(view).length > 0) {
      throw new NodeError("unit-differs", "cannot reset the cluster key: a manager still has it");
    }
    const key = keys.of("secretKey", CURRENT_KEY);
    const compare = [unchanged(key, record.modRevision)];
    await view.reaches((await store.txn({ compare, success: [deleteOp(key)] })).revision);
  }

  /** Returns a key, wrapped for a manager. Throws NodeError for any other machine. */
  wrapFor(machine: string, keyId?: string): string {
    const { view } = this.#options;
    const manager = managersOf(view).find(({ id }) => id === machine);
    if (manager === undefined) {
      throw new NodeError("not-allowed", `machine ${machine} is not a manager`);
    }
    const key = this.#files.get(keyId ?? currentKeyId(view));
    if (key === undefined) throw missingKey(view);
    return this.transport.wrap(manager.publicKey, KEY_LABEL, key.bytes);
  }

  #exclusively<T>(change: () => Promise<T>): Promise<T> {
    const result = this.#changes.then(change);
    this.#changes = result.catch(() => undefined);
    return result;
  }

  /** Resolves once the view shows which key the cluster uses now. */
  async #catchUp(): Promise<void> {
    const { store, keys, view } = this.#options;
    const { signal } = this.#closing;
    const stored = await store.get(keys.of("secretKey", CURRENT_KEY), { signal });
    const known = view.records.secretKey.get(CURRENT_KEY);
    if (stored?.modRevision !== known?.modRevision) await view.refresh({ signal });
  }

  /** Reads the file again until it holds the cluster's key: an operator may copy it into place. */
  async #load(): Promise<void> {
    if (!this.hasKey) await this.#files.load();
  }

  /** The file is synced before the store names the key. If two managers race, the store decides. */
  async #create(): Promise<void> {
    const { store, keys, view } = this.#options;
    const existing = this.#files.primary;
    const key = existing ?? newClusterKey();
    await this.#files.setPrimary(key);
    const name = keys.of("secretKey", CURRENT_KEY);
    const { succeeded, revision } = await store.txn({
      compare: [unchanged(name, 0)],
      // Announced in the same transaction, so that no manager sees a key that nobody has.
      success: [putOp(name, encodeRecord("secretKey", { id: key.id })), ...this.#announcement()],
    });
    await view.reaches(revision);
    if (!succeeded && existing === undefined) await this.#files.deletePrimary();
  }

  async #fetchCurrent(): Promise<ClusterKey> {
    const key = await this.#fetch(currentKeyId(this.#options.view) ?? "");
    await this.#files.setPrimary(key);
    return key;
  }

  async #fetch(keyId: string): Promise<ClusterKey> {
    const { view, ask, machineId, log } = this.#options;
    await this.#announce();
    const request = { machine: machineId, revision: view.revision, keyId };
    const send = (manager: string): Promise<string> =>
      ask(manager, "key", request, this.#closing.signal);
    const holders = keyHolders(view, keyId);
    const bytes = await askKeyHolders(view, this.transport, KEY_LABEL, send, holders).catch(
      (error: unknown) => {
        // A restored store lists the old managers until their leases expire.
        throw missingKey(view, keyHolders(view).length === 0 ? undefined : error);
      },
    );
    const key = newClusterKey(bytes);
    if (key.id !== keyId) throw missingKey(view);
    log.info({ key: key.id }, "received a cluster key");
    return key;
  }

  #announcement(): ReturnType<typeof putOp>[] {
    const { keys, machineId, role } = this.#options;
    const lease = this.#lease();
    if (lease === undefined) return [];
    const { primary, otherIds: otherKeyIds } = this.#files;
    const record = encodeRecord("secretManager", {
      publicKey: this.transport.publicKey,
      embedded: role === "member",
      ...(primary && { keyId: primary.id }),
      otherKeyIds,
    });
    return [putOp(keys.of("secretManager", machineId), record, lease)];
  }

  async #announce(): Promise<void> {
    const { store, view, machineId } = this.#options;
    const known = view.records.secretManager.get(machineId)?.value;
    const isCurrent =
      known?.publicKey === this.transport.publicKey &&
      known.keyId === this.#files.primary?.id &&
      known.otherKeyIds?.join() === this.#files.otherIds.join();
    if (isCurrent) return;
    const success = this.#announcement();
    if (success.length === 0) return;
    const { signal } = this.#closing;
    const { revision } = await store.txn({ compare: [], success }, { signal });
    await view.reaches(revision, limited(signal, WAIT_MS));
  }

  async #pass(): Promise<void> {
    if (!this.#options.view.connected) return;
    try {
      await this.#exclusively(() => this.#reconcile());
    } catch (error) {
      if (!this.#closing.signal.aborted) throw error;
    }
  }

  async #reconcile(): Promise<void> {
    const { view, machineId, log } = this.#options;
    const record = view.records.secretKey.get(CURRENT_KEY)?.value;
    if (record !== undefined) await this.#load();
    if (this.isManager) {
      const key = record && (this.#key ?? (await this.#fetchCurrent()));
      if (key && key.id !== this.#files.primary?.id) await this.#files.setPrimary(key);
      for (const id of [record?.rotation?.next ?? [], record?.retired ?? []].flat()) {
        if (this.#files.get(id) !== undefined || keyHolders(view, id).length === 0) continue;
        await this.#files.add(await this.#fetch(id));
      }
      await this.#announce();
      return;
    }
    // A demoted machine deletes its copies, but never the last one of a key.
    const retired = retiredKeyIds(view).filter((id) => this.#files.get(id));
    if (!this.hasKey && retired.length === 0) return;
    const isLast = (key?: string): boolean =>
      keyHolders(view, key).every(({ id }) => id === machineId);
    if (isLast() || retired.some((id) => isLast(id))) return;
    await this.#files.deleteAll();
    log.info("deleted the cluster key: this machine is a worker");
  }

  /** Resolves once two managers have the key on disk, or the only one has. */
  async #replicated(): Promise<void> {
    const { view } = this.#options;
    const deadline = limited(this.#closing.signal, WAIT_MS);
    while (keyHolders(view).length < this.copiesNeeded) {
      if (deadline.aborted) {
        const message = "cannot copy the cluster key to a second manager; nothing was stored";
        throw new NodeError("store-unavailable", message, {
          hint: "check that the managers run this version and reach each other's API: flotilla doctor",
        });
      }
      await sleep(20, deadline);
    }
  }
}
