import type { CredentialsByRegistry, TrustInfo, UnverifiedUnit } from "@flotilla/client";
import { ACI_SCHEME, repositoryName } from "@flotilla/image/reference";
import type { FoundSignatures } from "@flotilla/image/signature";
import { messageOf } from "@flotilla/internal";
import { JobError } from "../../../job-error.js";
import { limited } from "../../../limited.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { pinnedImages } from "../pins.js";
import { displayName, mayBeInRegistry, parseReference } from "../references.js";
import { judge } from "./judge.js";
import { keysFor, needsSignature, policyOf } from "./policy.js";
import type { SignatureStore } from "./signature-store.js";

/** An image under the name that a unit gives it. The name selects the keys. */
export interface NamedDigest {
  /** Canonical. */
  readonly reference: string;
  readonly digest: string;
}

/** Options of a request to a registry. */
export interface LookUpOptions {
  readonly signal: AbortSignal;
  readonly credentials?: CredentialsByRegistry | undefined;
}

/** Options of {@link Verifier.admit}. */
export interface AdmitOptions extends Pick<LookUpOptions, "credentials"> {
  /** Use only the stored signatures. */
  readonly offline?: boolean;
  /** The time that the deployment has already waited for the registry. */
  readonly spentMs?: number;
}

/** The parts that the verifier depends on. */
export interface VerifierOptions {
  readonly view: ClusterView;
  readonly signatures: SignatureStore;
  /** Reads an image's signatures from the registry that its reference names. */
  readonly lookUp: (image: NamedDigest, options: LookUpOptions) => Promise<FoundSignatures>;
}

/** Less than the 10 s that clients wait by default, so that they get the reason. */
const DEPLOYMENT_MS = 8_000;
const LOOK_UP_MS = 30_000;
const LOOK_UPS_AT_ONCE = 8;

/** Applies the trust policy to images. */
export class Verifier {
  readonly #options: VerifierOptions;
  /** Instances that are submitted together share one request to the registry. */
  readonly #asking = new Map<string, Promise<string | undefined>>();

  constructor(options: VerifierOptions) {
    this.#options = options;
  }

  /** Returns true if the name is under a trusted prefix. */
  hasKeys(reference: string): boolean {
    return keysFor(policyOf(this.#options.view), reference).length > 0;
  }

  /** Checks an image before a start, from the view alone. Throws `untrusted`. */
  async check(image: NamedDigest): Promise<void> {
    const policy = policyOf(this.#options.view);
    const reason = await this.#problem(image, policy);
    if (reason !== undefined) throw refusal(image, reason, policy);
  }

  /**
   * Checks an image at deployment, and returns true if it needed a signature. If no stored one is
   * valid, the registry is asked. Throws `untrusted`.
   */
  async admit(image: NamedDigest, options: AdmitOptions = {}): Promise<boolean> {
    const { offline = false, spentMs = 0, credentials } = options;
    const { view, signatures } = this.#options;
    await signatures.catchUp();
    const policy = policyOf(view);
    let reason = await this.#problem(image, policy);
    if (reason !== undefined && !offline) {
      const id = `${image.reference} ${image.digest}`;
      const signal = limited(
        new AbortController().signal,
        Math.max(1_000, DEPLOYMENT_MS - spentMs),
      );
      const asking =
        this.#asking.get(id) ??
        this.#fetch(image, policy, { signal, credentials }).finally(() => this.#asking.delete(id));
      this.#asking.set(id, asking);
      reason = await asking;
    }
    if (reason !== undefined) throw refusal(image, reason, policy);
    return needsSignature(policy, image.reference);
  }

  /** Stores the valid signatures of an image that was pulled. Returns a warning if it cannot run. */
  async afterPull(
    image: NamedDigest,
    options: Omit<LookUpOptions, "signal"> & { readonly signal?: AbortSignal | undefined },
  ): Promise<string | undefined> {
    const { view, signatures } = this.#options;
    await signatures.catchUp();
    const policy = policyOf(view);
    const signal = limited(options.signal ?? new AbortController().signal, LOOK_UP_MS);
    const reason = await this.#fetch(image, policy, { ...options, signal });
    return reason && refusal(image, reason, policy).message;
  }

  /**
   * Lists the units that a policy refuses. With `refresh`, it first stores the signatures that
   * registries have for the units' images, which takes at most 30 s.
   */
  async unverified(
    policy: TrustInfo,
    refresh?: { readonly signal: AbortSignal; readonly selects: (reference: string) => boolean },
  ): Promise<UnverifiedUnit[]> {
    const images = new Map<string, NamedDigest & { units: string[] }>();
    for (const [unit, { value }] of this.#options.view.units) {
      for (const [reference, digest] of pinnedImages(value.content)) {
        if (!needsSignature(policy, reference)) continue;
        const id = `${reference} ${digest}`;
        if (!images.has(id)) images.set(id, { reference, digest, units: [] });
        images.get(id)!.units.push(unit);
      }
    }
    const signal = refresh && limited(refresh.signal, LOOK_UP_MS);
    const queue = images.values();
    const found: UnverifiedUnit[] = [];
    const work = async (): Promise<void> => {
      for (const { units, ...image } of queue) {
        const reason = await (signal && refresh.selects(image.reference)
          ? this.#fetch(image, policy, { signal })
          : this.#problem(image, policy));
        if (reason === undefined) continue;
        for (const unit of units) found.push({ unit, image: image.reference, reason });
      }
    };
    await Promise.all(Array.from({ length: LOOK_UPS_AT_ONCE }, work));
    return found.sort((a, b) => a.unit.localeCompare(b.unit));
  }

  /** Returns why the stored signatures do not satisfy the policy. */
  async #problem({ reference, digest }: NamedDigest, policy: TrustInfo) {
    if (!needsSignature(policy, reference)) return undefined;
    const keys = keysFor(policy, reference);
    if (keys.length === 0) return "signatures are required, and no key is trusted for this name";
    return (await judge(digest, this.#options.signatures.of(digest), keys)).reason;
  }

  /** Like `#problem`, but first stores the registry's valid signatures. */
  async #fetch(image: NamedDigest, policy: TrustInfo, options: LookUpOptions) {
    const { signatures, lookUp } = this.#options;
    const keys = keysFor(policy, image.reference);
    if (!keys.some(({ type }) => type === "cosign") || !mayBeInRegistry(image.reference)) {
      return this.#problem(image, policy);
    }
    const found = await lookUp(image, options).catch((error: unknown) => ({
      signatures: [],
      failures: [options.signal.aborted ? "the registry did not answer in time" : messageOf(error)],
    }));
    const candidates = [...signatures.of(image.digest), ...found.signatures];
    const { valid, reason } = await judge(image.digest, candidates, keys);
    for (const signature of valid) await signatures.add(image.digest, signature);
    const [failure] = found.failures;
    if (reason === undefined || failure === undefined) return reason;
    const known = candidates.length === 0 ? "Flotilla has no signature for it" : reason;
    return `${known}, and reading the registry's signatures failed: ${failure}`;
  }
}

function refusal({ reference, digest }: NamedDigest, reason: string, policy: TrustInfo): JobError {
  const parsed = parseReference(reference);
  const name = (parsed.scheme ? ACI_SCHEME : "") + repositoryName(parsed);
  const signing = parsed.scheme
    ? "load or pull the ACI with a signature by a trusted key"
    : `if you trust this image, run flotilla image sign --key KEY ${name}@${digest}`;
  const hint =
    keysFor(policy, reference).length === 0
      ? `trust its signer with flotilla trust add --prefix ${name} KEY`
      : `${signing}; flotilla trust ls lists the keys`;
  const message = `image ${displayName(reference)} (${displayName(digest)}) is not trusted: ${reason}`;
  return new JobError("untrusted", message, hint);
}
