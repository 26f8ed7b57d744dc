import type {
  CredentialsByRegistry,
  PostSignatures,
  PostSigningTarget,
  SignedImage,
  SigningTarget,
} from "@flotilla/client";
import { NodeError } from "../../../errors.js";
import { JobError, toJobError } from "../../../job-error.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { CatalogWriter } from "../catalog-writer.js";
import type { ImageService } from "../image-service.js";
import type { Logins } from "../logins.js";
import { canonical, displayName, mayBeInRegistry, parseReference } from "../references.js";
import { judge } from "./judge.js";
import { keysFor, policyOf } from "./policy.js";
import { readKey } from "./read-key.js";
import type { SignatureStore, StoredSignature } from "./signature-store.js";

/** The parts that signing depends on. */
export interface SigningOptions {
  readonly view: ClusterView;
  readonly writer: Pick<CatalogWriter, "catchUp">;
  readonly service: Pick<ImageService, "run">;
  readonly logins: Pick<Logins, "for">;
  readonly signatures: SignatureStore;
}

interface Access {
  readonly signal?: AbortSignal | undefined;
  readonly credentials?: CredentialsByRegistry | undefined;
}

/** Keys that may sign one image without being trusted. */
const UNTRUSTED_KEYS_MAX = 16;

/** The cluster's part of `flotilla image sign`. The private key stays with the caller. */
export class Signing {
  readonly #options: SigningOptions;

  constructor(options: SigningOptions) {
    this.#options = options;
  }

  /** Resolves a name as a deployment does: a tag that a user set comes before the registry's. */
  async target(body: PostSigningTarget, signal: AbortSignal): Promise<SigningTarget> {
    const { view, writer, service, logins } = this.#options;
    if (/^(?:sha\d+:[0-9a-f]+|[0-9a-f]{12,})$/.test(body.reference)) {
      throw new NodeError("bad-request", `cannot sign ${body.reference}: the image needs a name`, {
        hint: "write NAME:TAG or NAME@DIGEST",
      });
    }
    const reference = canonical(body.reference);
    const { scheme, registry, repository: path, digest } = parseReference(reference);
    if (scheme === "aci") {
      throw new NodeError("bad-request", `cannot sign ${reference}: an ACI is signed as a file`, {
        hint: "save it, run gpg --armor --detach-sign FILE.aci, and load it again",
      });
    }
    const repository = `${registry}/${path}`;
    if (digest !== undefined) return { repository, digest };
    await writer.catchUp();
    const tag = view.records.imageTag.get(reference)?.value;
    if (tag !== undefined && !tag.cached) return { repository, digest: tag.digest };
    if (!mayBeInRegistry(reference)) throw missing(reference);
    const credentials = await logins.for(reference, body.credentials);
    const image = await service.run("resolve", { reference, credentials }, { signal });
    return { repository, digest: image.digest };
  }

  /** Stores signatures wherever the image is: in the cluster, in its registry, or in both. */
  async add(body: PostSignatures, signal: AbortSignal): Promise<SignedImage> {
    const { view, writer, signatures } = this.#options;
    const { repository, digest, credentials, upload = true } = body;
    const reference = canonical(`${repository}@${digest}`);
    const key = await readKey(body.publicKey);
    const { fingerprint } = key;
    const { valid } = await judge(digest, body.signatures, [key]);
    if (valid.length !== body.signatures.length) {
      const message = `cannot store the signatures: each must be the key's signature of ${digest}, in a format of its own`;
      throw new NodeError("bad-request", message);
    }
    await Promise.all([writer.catchUp(), signatures.catchUp()]);
    const trusted = keysFor(policyOf(view), reference).some((k) => k.fingerprint === fingerprint);
    const record = view.records.image.get(digest)?.value;
    const stored = record !== undefined;
    const signers = new Set([fingerprint, ...signatures.of(digest).map((s) => s.fingerprint)]);
    if (!trusted && signers.size > UNTRUSTED_KEYS_MAX) {
      const message = `cannot store the signatures: ${UNTRUSTED_KEYS_MAX} keys have signed this image already`;
      throw new NodeError("bad-request", message, { hint: "trust the key first" });
    }
    if (stored) for (const signature of valid) await signatures.add(digest, signature);
    // An image that was built as "web" has a name on Docker Hub, but no user can push there.
    const isLocalName = stored && reference.startsWith("docker.io/library/");
    let uploaded = false;
    try {
      if (upload && !isLocalName && mayBeInRegistry(reference)) {
        await this.#upload(reference, digest, valid, { signal, credentials });
        uploaded = true;
      }
    } catch (error) {
      const { code, message } = toJobError(error);
      if (!stored) throw error;
      if (code !== "not-found") {
        const text = `the cluster has stored the signature, but the registry has not: ${message}`;
        throw new JobError(code, text, "the image can be deployed; --no-upload skips the registry");
      }
    }
    if (!stored && !uploaded) throw missing(reference);
    return { repository, digest, fingerprint, stored, uploaded, trusted };
  }

  /** Copies the stored signatures of an image that was pushed to its registry. */
  async afterPush(reference: string, digest: string, access: Access): Promise<void> {
    const { signatures } = this.#options;
    await signatures.catchUp();
    await this.#upload(reference, digest, signatures.of(digest), access);
  }

  async #upload(
    reference: string,
    digest: string,
    all: readonly StoredSignature[],
    { signal, credentials: given }: Access,
  ): Promise<void> {
    const { service, logins } = this.#options;
    const signatures = all.flatMap((each) =>
      each.format === "verified" || each.index !== undefined ? [] : each,
    );
    if (signatures.length === 0) return;
    const credentials = await logins.for(reference, given);
    await service.run(
      "uploadSignatures",
      { reference, digest, signatures, credentials },
      { signal },
    );
  }
}

function missing(reference: string): NodeError {
  return new NodeError("not-found", `Flotilla has no image ${displayName(reference)}`, {
    hint: "flotilla image ls lists its images",
  });
}
