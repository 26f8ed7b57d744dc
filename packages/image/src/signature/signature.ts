import { createPublicKey, type KeyObject, sign, verify } from "node:crypto";
import * as v from "valibot";
import { digestOf, splitDigest } from "../oci/digest.js";
import { entriesOf, IN_TOTO_TYPE, readJson, SIGN_PREDICATE } from "./formats.js";

/** A cosign signature with all that is needed to verify it offline. It is plain JSON. */
export interface Signature {
  /** `simple-signing` is stored under the `.sig` tag, and `bundle` as a referrer. */
  readonly format: "simple-signing" | "bundle";
  /** The signed document, in base64. It names the image's digest. */
  readonly payload: string;
  /** Base64. */
  readonly signature: string;
  /** The signed multi-platform index in base64, if the image is one of its entries. */
  readonly index?: string;
}

/**
 * - `wrong-key`: another key made the signature, or it was altered.
 * - `wrong-image`: the key signed another digest.
 * - `not-a-signature`: the key signed something else, such as an attestation.
 */
export type SignatureVerdict = "valid" | "wrong-key" | "wrong-image" | "not-a-signature";

const SIMPLE_SIGNING = "cosign container image signature";
const STATEMENT = "https://in-toto.io/Statement/v1";

const SimpleSigning = v.object({
  critical: v.object({
    type: v.literal(SIMPLE_SIGNING),
    image: v.object({ "docker-manifest-digest": v.string() }),
  }),
});
const Statement = v.object({
  predicateType: v.literal(SIGN_PREDICATE),
  subject: v.array(v.object({ digest: v.record(v.string(), v.string()) })),
});

/** A bundle's signature covers DSSE's pre-authentication encoding of the payload. */
function signedBytes(format: Signature["format"], payload: Buffer): Buffer {
  if (format === "simple-signing") return payload;
  const head = `DSSEv1 ${IN_TOTO_TYPE.length} ${IN_TOTO_TYPE} ${payload.length} `;
  return Buffer.concat([Buffer.from(head), payload]);
}

function signedDigests(format: Signature["format"], payload: Buffer): string[] | undefined {
  if (format === "simple-signing") {
    const image = readJson(SimpleSigning, payload)?.critical.image;
    return image && [image["docker-manifest-digest"]];
  }
  return readJson(Statement, payload)?.subject.flatMap(({ digest }) =>
    Object.entries(digest).map(([algorithm, hex]) => `${algorithm}:${hex}`),
  );
}

/** Checks that `key` signed the image with this digest. As in cosign, the image's name is not compared. */
export function checkSignature(
  signed: Signature,
  digest: string,
  key: KeyObject,
): SignatureVerdict {
  const payload = Buffer.from(signed.payload, "base64");
  const signature = Buffer.from(signed.signature, "base64");
  if (!verify("sha256", signedBytes(signed.format, payload), key, signature)) return "wrong-key";
  const digests = signedDigests(signed.format, payload);
  if (digests === undefined) return "not-a-signature";
  if (signed.index === undefined) return digests.includes(digest) ? "valid" : "wrong-image";
  const index = Buffer.from(signed.index, "base64");
  const isListed =
    digests.includes(digestOf(index)) &&
    entriesOf(index, "manifests")?.some((entry) => entry.digest === digest);
  return isListed ? "valid" : "wrong-image";
}

/**
 * Signs an image in both formats. `repository` is its name without a tag or digest.
 *
 * @example
 * ```ts
 * const key = await readPrivateKey(await readFile("cosign.key", "utf8"), password);
 * const { signatures } = signImage("example.com/web", digest, key);
 * ```
 */
export function signImage(
  repository: string,
  digest: string,
  privateKey: KeyObject,
): { readonly signatures: Signature[]; readonly publicKey: string } {
  const { algorithm, hex } = splitDigest(digest);
  const signed = (format: Signature["format"], document: object): Signature => {
    const payload = Buffer.from(JSON.stringify(document));
    const signature = sign("sha256", signedBytes(format, payload), privateKey);
    return { format, payload: payload.toString("base64"), signature: signature.toString("base64") };
  };
  const critical = {
    identity: { "docker-reference": repository },
    image: { "docker-manifest-digest": digest },
    type: SIMPLE_SIGNING,
  };
  const subject = [{ digest: { [algorithm]: hex } }];
  return {
    signatures: [
      signed("bundle", { _type: STATEMENT, subject, predicateType: SIGN_PREDICATE, predicate: {} }),
      signed("simple-signing", { critical, optional: null }),
    ],
    publicKey: createPublicKey(privateKey).export({ type: "spki", format: "pem" }).toString(),
  };
}
