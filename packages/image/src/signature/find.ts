import * as v from "valibot";
import type { AbortOptions } from "../api/transfer.js";
import { ImageError } from "../errors.js";
import { digestOf, isDigest } from "../oci/digest.js";
import type { Repository } from "../registry/client.js";
import { verifyDocument } from "../store/content.js";
import {
  BUNDLE_TYPE,
  EMPTY_TYPE,
  type Entry,
  entriesOf,
  IN_TOTO_TYPE,
  ifFound,
  PREDICATE_ANNOTATION,
  readJson,
  referrersTag,
  SIGN_PREDICATE,
  SIGNATURE_ANNOTATION,
  SIMPLE_SIGNING_TYPE,
  signatureTag,
} from "./formats.js";
import type { Signature } from "./signature.js";

/** The part of a repository that holds signatures. */
export type SignatureSource = Pick<Repository, "getManifest" | "openBlob" | "getReferrers">;

/** The result of {@link findSignatures}. */
export interface FoundSignatures {
  /** Not verified yet. */
  readonly signatures: Signature[];
  /** Why others could not be read. */
  readonly failures: string[];
}

/** Of each format. Tools append, so the last ones are read. */
const SIGNATURES_MAX = 32;
/** The largest payload, bundle or index, in bytes. */
const DOCUMENT_MAX = 64 * 1024;
/** Base64 characters. An RSA key of 8,192 bits needs 1,368. */
const SIGNATURE_MAX = 2048;

const Bundle = v.object({
  dsseEnvelope: v.object({
    payload: v.string(),
    payloadType: v.literal(IN_TOTO_TYPE),
    signatures: v.strictTuple([v.object({ sig: v.string() })]),
  }),
});

/**
 * Reads the signatures of a digest in both formats. If `tag` names a multi-platform index that
 * lists the digest, the index's signatures are included. One unreadable signature hides no other.
 */
export async function findSignatures(
  source: SignatureSource,
  digest: string,
  { tag, signal }: AbortOptions & { readonly tag?: string | undefined } = {},
): Promise<FoundSignatures> {
  const failures = new Set<string>();
  const all = async <T>(reads: Promise<T[]>[]): Promise<T[]> =>
    (await Promise.allSettled(reads)).flatMap((read) => {
      if (read.status === "fulfilled") return read.value;
      failures.add(read.reason instanceof Error ? read.reason.message : String(read.reason));
      return [];
    });

  async function layersOf(reference: string): Promise<Entry[]> {
    const manifest = await ifFound(source.getManifest(reference, { signal }));
    return manifest === undefined ? [] : listed(manifest.bytes, "layers");
  }

  async function simple(subject: string): Promise<Signature[]> {
    const layers = (await layersOf(signatureTag(subject))).filter(
      ({ mediaType }) => mediaType === SIMPLE_SIGNING_TYPE,
    );
    return all(
      layers.slice(-SIGNATURES_MAX).map(async (layer): Promise<Signature[]> => {
        const payload = (await readSmallBlob(source, layer, signal)).toString("base64");
        const signature = layer.annotations?.[SIGNATURE_ANNOTATION] ?? "";
        return [{ format: "simple-signing", payload, signature }];
      }),
    );
  }

  /** Reads both places, because a proxy may refuse the referrers API that the signer lacked too. */
  async function bundles(subject: string): Promise<Signature[]> {
    const fallback = source.getManifest(referrersTag(subject), { signal });
    const indexes = [
      fallback.then(({ bytes }) => [bytes]),
      source.getReferrers(subject, { signal }),
    ];
    const referrers = await all(
      indexes.map(
        async (pages) => (await ifFound(pages))?.flatMap((page) => listed(page, "manifests")) ?? [],
      ),
    );
    const distinct = new Map(
      referrers.filter(mayBeSignature).map((entry) => [entry.digest, entry]),
    );
    return all([...distinct.values()].slice(-SIGNATURES_MAX).map(bundle));
  }

  async function bundle(referrer: Entry): Promise<Signature[]> {
    const [layer] = await layersOf(referrer.digest);
    if (layer?.mediaType !== BUNDLE_TYPE) return [];
    const envelope = readJson(Bundle, await readSmallBlob(source, layer, signal))?.dsseEnvelope;
    if (envelope === undefined) return [];
    return [{ format: "bundle", payload: envelope.payload, signature: envelope.signatures[0].sig }];
  }

  async function ofIndex(name: string): Promise<Signature[]> {
    const bytes = (await ifFound(source.getManifest(name, { signal })))?.bytes;
    if (bytes === undefined || bytes.length > DOCUMENT_MAX) return [];
    if (!entriesOf(bytes, "manifests")?.some((entry) => entry.digest === digest)) return [];
    const index = Buffer.from(bytes).toString("base64");
    const found = await all([bundles(digestOf(bytes)), simple(digestOf(bytes))]);
    return found.map((signature) => ({ ...signature, index }));
  }

  const found = await all([bundles(digest), simple(digest), ...(tag ? [ofIndex(tag)] : [])]);
  signal?.throwIfAborted();
  const signatures = found.filter(({ signature }) => signature.length <= SIGNATURE_MAX);
  return { signatures, failures: [...failures] };
}

/** In the fallback index, cosign 3 gives a bundle the type of its empty configuration. */
function mayBeSignature({ digest, artifactType = EMPTY_TYPE, annotations }: Entry): boolean {
  const predicate = annotations?.[PREDICATE_ANNOTATION] ?? SIGN_PREDICATE;
  const isBundle = artifactType === BUNDLE_TYPE || artifactType === EMPTY_TYPE;
  return isDigest(digest) && isBundle && predicate === SIGN_PREDICATE;
}

function listed(document: Uint8Array, list: "layers" | "manifests"): Entry[] {
  const entries = entriesOf(document, list);
  if (entries !== undefined) return entries;
  throw new ImageError("invalid-manifest", "a list of signatures is malformed");
}

async function readSmallBlob(
  source: SignatureSource,
  { mediaType, digest, size }: Entry,
  signal: AbortSignal | undefined,
): Promise<Buffer> {
  const tooLarge = new ImageError("too-large", `a signature exceeds ${DOCUMENT_MAX / 1024} KiB`);
  if (size > DOCUMENT_MAX) throw tooLarge;
  const { body } = await source.openBlob({ mediaType, digest, size }, { offset: 0, signal });
  let bytes = Buffer.alloc(0);
  for await (const chunk of body) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length > DOCUMENT_MAX) throw tooLarge;
  }
  verifyDocument(bytes, digest, "signature");
  return bytes;
}
