import type { AbortOptions } from "../api/transfer.js";
import { ImageError } from "../errors.js";
import { digestOf } from "../oci/digest.js";
import { parseManifest } from "../oci/documents.js";
import { MediaType } from "../oci/media-types.js";
import type { Descriptor } from "../oci/types.js";
import type { Repository } from "../registry/client.js";
import {
  BUNDLE_TYPE,
  EMPTY_TYPE,
  type Entry,
  entriesOf,
  IN_TOTO_TYPE,
  ifFound,
  PREDICATE_ANNOTATION,
  referrersTag,
  SIGN_PREDICATE,
  SIGNATURE_ANNOTATION,
  SIMPLE_SIGNING_TYPE,
  signatureTag,
} from "./formats.js";
import type { Signature } from "./signature.js";

/** A signature with the {@link fingerprintOf} its key. */
type KeyedSignature = Signature & { readonly fingerprint: string };

const json = (document: object): Buffer => Buffer.from(JSON.stringify(document));

/**
 * Adds signatures to those that an image has in its repository, where cosign finds them. Rejects
 * with `not-found` if the repository lacks the image. Use a client without mirrors: existing lists
 * are read and then replaced.
 */
export async function uploadSignatures(
  repository: Repository,
  digest: string,
  signatures: readonly KeyedSignature[],
  options: AbortOptions = {},
): Promise<void> {
  const { bytes, mediaType: stated } = await repository.getManifest(digest, options);
  const { mediaType } = parseManifest(bytes, `manifest ${digest}`, stated);
  const subject = { mediaType, digest, size: bytes.length };
  const upload = new Upload(repository, subject, options);
  for (const signature of signatures) {
    await (signature.format === "bundle" ? upload.bundle(signature) : upload.simple(signature));
  }
}

class Upload {
  readonly #repository: Repository;
  readonly #subject: Descriptor;
  readonly #options: AbortOptions;

  constructor(repository: Repository, subject: Descriptor, options: AbortOptions) {
    this.#repository = repository;
    this.#subject = subject;
    this.#options = options;
  }

  async simple({ payload, signature }: Signature): Promise<void> {
    const tag = signatureTag(this.#subject.digest);
    const earlier = await this.#list(tag, "layers");
    if (earlier.some(({ annotations }) => annotations?.[SIGNATURE_ANNOTATION] === signature))
      return;
    const layer = await this.#putBlob(SIMPLE_SIGNING_TYPE, Buffer.from(payload, "base64"));
    const layers = [...earlier, { ...layer, annotations: { [SIGNATURE_ANNOTATION]: signature } }];
    const rootfs = { type: "layers", diff_ids: layers.map(({ digest }) => digest) };
    const settings = json({ architecture: "", os: "", config: {}, rootfs });
    const config = await this.#putBlob(MediaType.ociConfig, settings);
    await this.#putManifest(MediaType.ociManifest, { config, layers }, tag);
  }

  async bundle({ payload, signature, fingerprint }: KeyedSignature): Promise<void> {
    const subject = this.#subject;
    const bundle = json({
      mediaType: BUNDLE_TYPE,
      verificationMaterial: {
        publicKey: { hint: Buffer.from(fingerprint, "hex").toString("base64") },
      },
      dsseEnvelope: { payload, payloadType: IN_TOTO_TYPE, signatures: [{ sig: signature }] },
    });
    const described = {
      artifactType: BUNDLE_TYPE,
      annotations: {
        "dev.sigstore.bundle.content": "dsse-envelope",
        [PREDICATE_ANNOTATION]: SIGN_PREDICATE,
      },
    };
    const referrer = await this.#putManifest(MediaType.ociManifest, {
      ...described,
      config: await this.#putBlob(EMPTY_TYPE, json({})),
      layers: [await this.#putBlob(BUNDLE_TYPE, bundle)],
      subject,
    });
    if (await ifFound(this.#repository.getReferrers(subject.digest, this.#options))) return;
    const tag = referrersTag(subject.digest);
    const earlier = await this.#list(tag, "manifests");
    if (earlier.some(({ digest }) => digest === referrer.digest)) return;
    const manifests = [...earlier, { ...referrer, ...described }];
    await this.#putManifest(MediaType.ociIndex, { manifests }, tag);
  }

  async #list(tag: string, list: "layers" | "manifests"): Promise<Entry[]> {
    const document = await ifFound(this.#repository.getManifest(tag, this.#options));
    const entries = document === undefined ? [] : entriesOf(document.bytes, list);
    if (entries !== undefined) return entries;
    throw new ImageError("invalid-manifest", `cannot add a signature: the tag ${tag} is malformed`);
  }

  async #putBlob(mediaType: string, bytes: Buffer): Promise<Descriptor> {
    const blob = { mediaType, digest: digestOf(bytes), size: bytes.length };
    async function* open(offset: number): AsyncGenerator<Uint8Array> {
      yield bytes.subarray(offset);
    }
    if (!(await this.#repository.hasBlob(blob, this.#options))) {
      await this.#repository.putBlob(blob, open, this.#options);
    }
    return blob;
  }

  async #putManifest(mediaType: string, fields: object, tag?: string): Promise<Descriptor> {
    const bytes = json({ schemaVersion: 2, mediaType, ...fields });
    const digest = digestOf(bytes);
    await this.#repository.putManifest(tag ?? digest, { bytes, mediaType }, this.#options);
    return { mediaType, digest, size: bytes.length };
  }
}
