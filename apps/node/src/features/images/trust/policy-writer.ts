import type {
  Consequence,
  PostTrustedKey,
  TrustChange,
  TrustedKey,
  TrustedKeyQuery,
  TrustInfo,
  TrustSettings,
} from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import type { RequestOp } from "@flotilla/kv";
import { refuseUnaccepted } from "../../../api/acceptance.js";
import { NodeError } from "../../../errors.js";
import { encodeRecord } from "../../../state/records.js";
import { deleteOp, putOp } from "../../../state/writes/registry.js";
import { keysFor, policyOf, TRUST_SETTINGS, trustKeyName } from "./policy.js";
import { normalizePrefix } from "./prefix.js";
import { readKey } from "./read-key.js";
import type { SignatureStore, SignatureStoreOptions } from "./signature-store.js";
import type { Verifier } from "./verifier.js";

/** The parts that changes to the policy depend on. */
export interface PolicyWriterOptions extends SignatureStoreOptions {
  readonly signatures: SignatureStore;
  readonly verifier: Verifier;
}

/** All of them can be removed in one transaction. */
const KEYS_MAX = 100;

/** Changes the trust policy. Only managers can. */
export class PolicyWriter {
  readonly #options: PolicyWriterOptions;

  constructor(options: PolicyWriterOptions) {
    this.#options = options;
  }

  async addKey(body: PostTrustedKey, signal: AbortSignal): Promise<TrustChange> {
    const prefix = normalizePrefix(body.prefix);
    const { fingerprint, ...parsed } = await readKey(body.key);
    const policy = await this.#current();
    const name = trustKeyName({ prefix, fingerprint });
    const others = policy.keys.filter((key) => trustKeyName(key) !== name);
    if (others.length >= KEYS_MAX) {
      throw new NodeError("bad-request", `cannot trust more than ${KEYS_MAX} keys`, {
        hint: "remove one with flotilla trust rm, or use shorter prefixes",
      });
    }
    const addedAt = policy.keys.find((key) => !others.includes(key))?.addedAt || Date.now();
    const record = { ...parsed, addedAt };
    const added = { prefix, fingerprint, ...record };
    const put = putOp(this.#options.keys.of("trustKey", name), encodeRecord("trustKey", record));
    return this.#change({ ...policy, keys: [...others, added] }, [added], [put], signal);
  }

  async removeKeys(query: TrustedKeyQuery, signal: AbortSignal): Promise<TrustChange> {
    const policy = await this.#current();
    const removed = select(policy.keys, query);
    const keys = policy.keys.filter((key) => !removed.includes(key));
    // A request without a fingerprint names the end of the requirement itself.
    if (query.fingerprint !== undefined) {
      const accept = query.accept?.split(",") ?? [];
      refuseUnaccepted(endedRequirements({ ...policy, keys }, removed), { accept });
    }
    const writes = removed.map((key) =>
      deleteOp(this.#options.keys.of("trustKey", trustKeyName(key))),
    );
    return this.#change({ ...policy, keys }, removed, writes, signal);
  }

  async configure(settings: TrustSettings, signal: AbortSignal): Promise<TrustChange> {
    const { keys, view } = this.#options;
    const policy = await this.#current();
    const record = { ...view.records.trustSettings.get(TRUST_SETTINGS)?.value, ...settings };
    const put = putOp(
      keys.of("trustSettings", TRUST_SETTINGS),
      encodeRecord("trustSettings", record),
    );
    return this.#change({ ...policy, ...settings }, [], [put], signal);
  }

  async #current(): Promise<TrustInfo> {
    await this.#options.signatures.catchUp();
    return policyOf(this.#options.view);
  }

  /** Signatures are fetched before the write, so that a signed unit can restart at any moment. */
  async #change(
    next: TrustInfo,
    changed: TrustedKey[],
    success: RequestOp[],
    signal: AbortSignal,
  ): Promise<TrustChange> {
    const { store, view, verifier } = this.#options;
    const selects = (image: string) => keysFor({ ...next, keys: changed }, image).length > 0;
    const unverified = await verifier.unverified(next, { signal, selects });
    signal.throwIfAborted();
    await view.reaches((await store.txn({ compare: [], success })).revision);
    return { ...policyOf(view), changed, unverified };
  }
}

/** Returns a consequence for each prefix whose images need no signature once these keys are removed. */
function endedRequirements(next: TrustInfo, removed: readonly TrustedKey[]): Consequence[] {
  if (next.requireSignatures) return [];
  const isCovered = (prefix: string): boolean =>
    next.keys.some((key) => `${prefix}/`.startsWith(`${key.prefix}/`));
  const prefixes = [...new Set(removed.map(({ prefix }) => prefix))];
  return prefixes
    .filter((prefix) => !isCovered(prefix))
    .map((prefix) =>
      consequence(
        "unsigned-images",
        prefix,
        `${prefix} would have no key left, so its images would run without a signature`,
        `add the next key first, with flotilla trust add --prefix ${prefix} FILE`,
      ),
    );
}

/** Returns the keys that a query names. Throws if there are none, or if it is ambiguous. */
export function select(keys: readonly TrustedKey[], query: TrustedKeyQuery): TrustedKey[] {
  const hint = "flotilla trust ls lists the prefixes and fingerprints";
  const prefix = query.prefix === undefined ? undefined : normalizePrefix(query.prefix);
  const digits = query.fingerprint?.toLowerCase();
  if (digits === undefined ? prefix === undefined : !/^[0-9a-f]{8,64}$/.test(digits)) {
    const message = "name a prefix, or at least 8 hexadecimal digits of a key's fingerprint";
    throw new NodeError("bad-request", message, {
      hint: `give a prefix with --prefix; ${hint}`,
    });
  }
  // gpg and signatures name an OpenPGP key by its ID, the last 16 digits of its fingerprint.
  const matches = ({ type, fingerprint }: TrustedKey): boolean =>
    fingerprint.startsWith(digits ?? "") ||
    (type === "openpgp" && fingerprint.slice(-16) === digits);
  const found = keys.filter((key) => key.prefix === (prefix ?? key.prefix) && matches(key));
  if (found.length === 0) {
    const message = `no key${digits ? ` ${digits}` : ""} is trusted${prefix ? ` for ${prefix}` : ""}`;
    throw new NodeError("not-found", message, { hint });
  }
  if (digits && new Set(found.map(({ fingerprint }) => fingerprint)).size > 1) {
    throw new NodeError("bad-request", `${digits} matches several keys`, { hint });
  }
  return found;
}
