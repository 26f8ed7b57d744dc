import { randomBytes } from "node:crypto";
import type { KeyValue, RequestOp } from "@flotilla/kv";
import { commit } from "../../../engine/commit.js";
import type { RegistryKeys } from "../../../state/keys.js";
import { encodeRecord, type Records } from "../../../state/records.js";
import type { ClusterView, Versioned } from "../../../state/view/cluster-view.js";
import { deleteOp, putOp, unchanged } from "../../../state/writes/registry.js";
import type { Sealer } from "../../secrets/index.js";
import { currentKeyId, retiredKeyIds, valueKey } from "../../secrets/index.js";
import type { CheckedPair } from "./key-pair.js";
import type { CertificateRecord, Failure, Issued, Order } from "./next-action.js";

/** The parts of the daemon that {@link CertificateStore} uses. */
export interface CertificateStoreOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly sealer: Sealer;
  /** Decrypts a stored value. */
  readonly read: (id: string) => Promise<Uint8Array>;
}

/** The ingress CA or the ACME account: its private key (PEM) and its public part. */
export interface Signer {
  readonly key: string;
  readonly public: string;
}

/** A host's record as it was when the work on it began, and the leadership that guards the write. */
export interface HostState {
  readonly host: string;
  readonly known: Versioned<CertificateRecord> | undefined;
  readonly leadership: number;
}

/** Writes certificates and their encrypted keys. Only the leader does, and a deposed one is refused. */
export class CertificateStore {
  readonly #options: CertificateStoreOptions;

  constructor(options: CertificateStoreOptions) {
    this.#options = options;
  }

  /** Returns a signer with the ID of its key. It is created on first use, or if its key is lost. */
  async signer(
    name: "ca" | "account",
    create: () => Promise<Signer>,
  ): Promise<Signer & { readonly id: string }> {
    const { store, keys, view, read } = this.#options;
    const known = view.records.ingressSigner.get(name);
    const readable = [currentKeyId(view), ...retiredKeyIds(view)];
    if (known === undefined || !readable.includes(known.value.key.sealedWith)) {
      const made = await create();
      const { key, writes } = await this.#seal(`ingress-${name}`, made.key, known?.value.key.id);
      const recordKey = keys.of("ingressSigner", name);
      const record = encodeRecord("ingressSigner", { key, public: made.public });
      // If a concurrent call wins, its signer is used.
      const { revision } = await store.txn({
        compare: [unchanged(recordKey, known?.modRevision ?? 0)],
        success: [putOp(recordKey, record), ...writes],
      });
      await view.reaches(revision);
    }
    const stored = view.records.ingressSigner.get(name)?.value;
    if (stored === undefined) throw new Error(`the record of the ingress ${name} is unreadable`);
    const { id } = stored.key;
    return { id, public: stored.public, key: Buffer.from(await read(id)).toString("utf8") };
  }

  /** Stores a certificate in place of the host's current one. One from ACME ends the stored order. */
  async putCertificate(
    state: HostState,
    made: CheckedPair & Pick<Issued, "source" | "origin">,
    failure: Failure | undefined,
  ): Promise<void> {
    const { issued: old, failure: _, order, ...unknown } = state.known?.value ?? {};
    const { key, writes } = await this.#seal(`ingress:${state.host}`, made.key, old?.key.id);
    const record = { ...unknown, issued: { ...made, key }, ...(failure && { failure }) };
    if (order && made.source !== "acme") await this.#write(state, { ...record, order }, writes);
    else await this.#write(state, record, [...writes, ...this.#deleteKey(order?.key.id)]);
  }

  /** Stores a new order with the private key (PEM) of its certificate. */
  async putOrder(state: HostState, order: Omit<Order, "key"> & { key: string }): Promise<void> {
    const record = state.known?.value;
    const { key, writes } = await this.#seal(
      `ingress:${state.host}`,
      order.key,
      record?.order?.key.id,
    );
    await this.#write(state, { ...record, order: { ...order, key } }, writes);
  }

  /** Changes the details of the current certificate. */
  putIssued(state: HostState, issued: Issued): Promise<void> {
    return this.#write(state, { ...state.known?.value, issued }, []);
  }

  /** Records a failure. The current certificate stays, and so does the order unless `endsOrder`. */
  putFailure(state: HostState, failure: Failure, endsOrder: boolean): Promise<void> {
    const { order, ...rest } = state.known?.value ?? {};
    if (order && !endsOrder) return this.#write(state, { ...rest, order, failure }, []);
    return this.#write(state, { ...rest, failure }, this.#deleteKey(order?.key.id));
  }

  /** Deletes a host's record and keys. */
  delete(state: HostState): Promise<void> {
    const { issued, order } = state.known?.value ?? {};
    const deletes = [issued, order].flatMap((each) => this.#deleteKey(each?.key.id));
    return this.#write(state, undefined, deletes);
  }

  async #seal(
    name: string,
    pem: string,
    replaces: string | undefined,
  ): Promise<{ key: Records["ingressSigner"]["key"]; writes: RequestOp[] }> {
    const { keys, view, sealer } = this.#options;
    const id = `${name}/${randomBytes(4).toString("hex")}`;
    const value = await sealer.seal(valueKey(keys, id), Buffer.from(pem));
    const request = { key: Buffer.from(valueKey(keys, id)), value };
    return {
      key: { id, sealedWith: currentKeyId(view) ?? "" },
      writes: [{ type: "put", request }, ...this.#deleteKey(replaces)],
    };
  }

  #deleteKey(id: string | undefined): RequestOp[] {
    return id === undefined ? [] : [deleteOp(valueKey(this.#options.keys, id))];
  }

  async #write(
    { host, known, leadership }: HostState,
    record: CertificateRecord | undefined,
    more: readonly RequestOp[],
  ): Promise<void> {
    const { keys } = this.#options;
    const key = keys.of("ingressCertificate", host);
    const change = record ? putOp(key, encodeRecord("ingressCertificate", record)) : deleteOp(key);
    await commit(this.#options, leadership, {
      compare: [unchanged(key, known?.modRevision ?? 0)],
      success: [change, ...more],
    });
  }
}
