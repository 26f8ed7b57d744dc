/** Names and documents of cosign's signature specification and of the Sigstore bundle. */
import * as v from "valibot";
import { ImageError } from "../errors.js";
import { splitDigest } from "../oci/digest.js";

export const SIMPLE_SIGNING_TYPE = "application/vnd.dev.cosign.simplesigning.v1+json";
export const SIGNATURE_ANNOTATION = "dev.cosignproject.cosign/signature";
export const BUNDLE_TYPE = "application/vnd.dev.sigstore.bundle.v0.3+json";
export const PREDICATE_ANNOTATION = "dev.sigstore.bundle.predicateType";
/** Distinguishes a signature from an attestation, which the same key may sign. */
export const SIGN_PREDICATE = "https://sigstore.dev/cosign/sign/v1";
export const IN_TOTO_TYPE = "application/vnd.in-toto+json";
export const EMPTY_TYPE = "application/vnd.oci.empty.v1+json";

/** A descriptor. It keeps unknown fields, because uploads rewrite other tools' lists. */
export interface Entry {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
  readonly artifactType?: string | undefined;
  readonly annotations?: Readonly<Record<string, string>> | null | undefined;
}

const entries = v.nullish(
  v.array(
    v.looseObject({
      mediaType: v.string(),
      digest: v.string(),
      size: v.pipe(v.number(), v.safeInteger(), v.minValue(0)),
      artifactType: v.optional(v.string()),
      annotations: v.nullish(v.record(v.string(), v.string())),
    }),
  ),
);
const Lists = v.object({ schemaVersion: v.literal(2), layers: entries, manifests: entries });

/** Returns a manifest's layers or an index's manifests, or undefined if it is malformed. */
export function entriesOf(document: Uint8Array, list: "layers" | "manifests"): Entry[] | undefined {
  const lists = readJson(Lists, document);
  return lists && (lists[list] ?? []);
}

/** Returns undefined if the bytes are not JSON of this shape. */
export function readJson<T>(schema: v.GenericSchema<unknown, T>, bytes: Uint8Array): T | undefined {
  try {
    return v.parse(schema, JSON.parse(new TextDecoder().decode(bytes)));
  } catch {
    return undefined;
  }
}

/** The tag that lists a digest's referrers in a registry without the referrers API. */
export function referrersTag(digest: string): string {
  const { algorithm, hex } = splitDigest(digest);
  return `${algorithm}-${hex.slice(0, 64)}`;
}

/** The tag of a digest's simple signing signatures. */
export const signatureTag = (digest: string): string => `${referrersTag(digest)}.sig`;

/** Turns a `not-found` rejection into undefined. */
export function ifFound<T>(request: Promise<T>): Promise<T | undefined> {
  return request.catch((error: unknown) =>
    ImageError.is(error) && error.code === "not-found" ? undefined : Promise.reject(error),
  );
}
