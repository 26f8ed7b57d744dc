import type { KeyValue } from "@flotilla/kv";
import type { RegistryKeys } from "../../../state/keys.js";
import { encodeRecord, type Records } from "../../../state/records.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { deleteOp, unchanged } from "../../../state/writes/registry.js";
import { imageUsers } from "../pins.js";

/** A signature with the fingerprint of the key that made it. */
export type StoredSignature = Records["signature"] & { readonly fingerprint: string };

/** The store and its view. */
export interface SignatureStoreOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
}

/** The signatures that the cluster keeps: one per image, key and format. Only managers can write. */
export class SignatureStore {
  readonly #options: SignatureStoreOptions;

  constructor(options: SignatureStoreOptions) {
    this.#options = options;
  }

  /** Waits until the view has every change to keys, settings and signatures that preceded this call. */
  async catchUp(): Promise<void> {
    const { store, keys, view } = this.#options;
    const newest = { prefix: true, sortTarget: "mod", sortOrder: "descend", limit: 1 } as const;
    const { kvs, count, revision } = await store.range(`${keys.prefix}trust-`, newest);
    await view.reaches(kvs[0]?.modRevision ?? 0);
    const { trustKey, trustSettings, signature } = view.records;
    // Waiting for a revision outside the view is slow, so do it only if a deletion may be missing.
    if (trustKey.size + trustSettings.size + signature.size !== count) await view.reaches(revision);
  }

  of(digest: string): StoredSignature[] {
    return [...this.#options.view.records.signature].flatMap(([name, { value }]) =>
      name.startsWith(`${digest}/`) ? { ...value, fingerprint: name.split("/")[1] ?? "" } : [],
    );
  }

  /** Stores a signature that the caller has verified. */
  async add(digest: string, { fingerprint, ...record }: StoredSignature): Promise<void> {
    const { store, keys, view } = this.#options;
    const name = `${digest}/${fingerprint}/${record.format}`;
    const value = encodeRecord("signature", record);
    if (JSON.stringify(view.records.signature.get(name)?.value) === value) return;
    await view.reaches((await store.put(keys.of("signature", name), value)).revision);
  }

  /**
   * Records that an image was converted from a file whose signature by this key was verified.
   * Record the image first, or {@link sweep} may delete this.
   */
  addVerified(digest: string, fingerprint: string): Promise<void> {
    return this.add(digest, { format: "verified", fingerprint });
  }

  /** Deletes the signatures of images that the cluster neither has nor uses. */
  async sweep(): Promise<void> {
    const { store, keys, view } = this.#options;
    if (view.records.signature.size === 0 || !view.canReadAll()) return;
    const users = imageUsers(view);
    for (const [name, { modRevision }] of [...view.records.signature]) {
      const [digest = ""] = name.split("/");
      const image = view.lookup("image", digest);
      if (image.type !== "absent" || users.has(digest)) continue;
      const key = keys.of("signature", name);
      const compare = [image.unchanged, unchanged(key, modRevision)];
      await store.txn({ compare, success: [deleteOp(key)] });
    }
  }
}
