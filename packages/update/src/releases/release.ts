import { createHash, createPublicKey, sign, verify } from "node:crypto";
import { messageOf } from "@flotilla/internal";
import compare from "semver/functions/compare.js";
import valid from "semver/functions/valid.js";
import * as v from "valibot";
import { UpdateError } from "../errors.js";
import { describeKey, type PublicKey, parsePrivateKey } from "./keys.js";

/** The largest payload, in bytes. */
export const PAYLOAD_BYTES_MAX: number = 4 * 2 ** 30;

/** Keeps a signature over something else, made with the same key, from passing as a release. */
const SIGNATURE_CONTEXT = "flotilla release 1\n";

/** The signed description of a release. */
export interface Manifest {
  /** A semantic version. */
  readonly version: string;
  /** As OCI names it: `amd64`, `arm64`. */
  readonly architecture: string;
  /** The kind of slots that the payload is for, such as `directory`. */
  readonly kind: string;
  /** The newest format of stored data that the release can read. */
  readonly format: number;
  /** The payload's SHA-256, in hex. */
  readonly sha256: string;
  /** The payload's size in bytes. */
  readonly size: number;
}

/** A manifest whose signature was verified. */
export interface Release extends Manifest {
  /** The first 32 hex digits of the manifest's SHA-256. */
  readonly id: string;
  /** The ID of the key that signed it. */
  readonly key: string;
}

const word = v.pipe(v.string(), v.regex(/^[a-z0-9]{1,32}$/, "must be a lower-case word"));
const ManifestSchema = v.object({
  version: v.pipe(
    v.string(),
    v.maxLength(100),
    v.check((text) => /^\d\S*$/.test(text) && valid(text) !== null, "must be like 1.2.3"),
  ),
  architecture: word,
  kind: word,
  format: v.pipe(v.number(), v.safeInteger(), v.minValue(1)),
  sha256: v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/)),
  size: v.pipe(v.number(), v.safeInteger(), v.minValue(1), v.maxValue(PAYLOAD_BYTES_MAX)),
});
const EnvelopeSchema = v.object({
  manifest: v.string(),
  signatures: v.pipe(
    v.array(v.object({ key: v.pipe(v.string(), v.hexadecimal()), signature: v.string() })),
    v.maxLength(16),
  ),
});

/** Returns the envelope of a release: one line of JSON with the manifest and its signature. */
export function signManifest(manifest: Manifest, privateKey: string): string {
  const key = parsePrivateKey(privateKey);
  const text = JSON.stringify(parse(ManifestSchema, JSON.stringify(manifest)));
  const signature = sign(null, Buffer.from(SIGNATURE_CONTEXT + text), key).toString("base64");
  const { id } = describeKey(createPublicKey(key));
  return JSON.stringify({ manifest: text, signatures: [{ key: id, signature }] });
}

/** Verifies an envelope. Throws unless a trusted key has signed it, and also if there are no keys. */
export function verifyEnvelope(envelope: string, trusted: readonly PublicKey[]): Release {
  const { manifest, signatures } = parse(EnvelopeSchema, envelope);
  const known = signatures.flatMap(({ key, signature }) =>
    trusted.filter(({ id }) => id === key).map((one) => ({ ...one, signature })),
  );
  if (known.length === 0) {
    const signers = signatures.map(({ key }) => key).join(", ");
    const message = signers
      ? `the release is signed with key ${signers}, which is not trusted`
      : "the release is not signed";
    throw new UpdateError("no-trusted-key", message);
  }
  const signed = Buffer.from(SIGNATURE_CONTEXT + manifest);
  const signer = known.find(({ pem, signature }) =>
    verify(null, signed, pem, Buffer.from(signature, "base64")),
  );
  if (signer === undefined) {
    throw new UpdateError("bad-signature", "the release's signature is invalid", {
      hint: "the file was changed after it was signed; get it again",
    });
  }
  const id = createHash("sha256").update(manifest).digest("hex").slice(0, 32);
  return { ...parse(ManifestSchema, manifest), id, key: signer.id };
}

/** The machine that a release is checked for. */
export interface Target {
  readonly architecture: string;
  readonly kind: string;
  /** The version that it runs. */
  readonly version: string;
  /** The format of the stored data. */
  readonly format: number;
  readonly allowDowngrade?: boolean | undefined;
}

/** Throws `wrong-architecture`, `wrong-kind`, `downgrade` or `old-format` if a release does not fit. */
export function checkRelease(release: Omit<Manifest, "sha256" | "size">, target: Target): void {
  const name = `release ${release.version}`;
  if (ociArchitecture(release.architecture) !== ociArchitecture(target.architecture)) {
    const message = `${name} is for ${release.architecture}, not ${target.architecture}`;
    throw new UpdateError("wrong-architecture", message);
  }
  if (release.kind !== target.kind) {
    const message = `${name} is for ${release.kind} slots, not ${target.kind} slots`;
    throw new UpdateError("wrong-kind", message);
  }
  if (release.format < target.format) {
    const message = `${name} reads stored format ${release.format}, but format ${target.format} is in use`;
    throw new UpdateError("old-format", message);
  }
  if (!target.allowDowngrade && compareVersions(release.version, target.version) < 0) {
    throw new UpdateError("downgrade", `${name} is older than ${target.version}`);
  }
}

/** Compares semantic versions. The result is negative if `a` is older. */
export function compareVersions(a: string, b: string): number {
  return compare(a, b);
}

/** Converts one of Node's or the kernel's architecture names to OCI's. */
export function ociArchitecture(name: string): string {
  return ARCHITECTURES.get(name) ?? name;
}

const ARCHITECTURES = new Map([
  ["x64", "amd64"],
  ["x86_64", "amd64"],
  ["aarch64", "arm64"],
  ["ia32", "386"],
  ["ppc64", "ppc64le"],
]);

function parse<T>(schema: v.GenericSchema<unknown, T>, text: string): T {
  try {
    return v.parse(schema, JSON.parse(text));
  } catch (cause) {
    if (!v.isValiError(cause)) throw notARelease();
    const field = v.getDotPath(cause.issues[0]) ?? "envelope";
    const message = `invalid release: ${field}: ${messageOf(cause)}`;
    throw new UpdateError("invalid-release", message, { cause });
  }
}

export function notARelease(): UpdateError {
  return new UpdateError("invalid-release", "the file is not a signed release");
}
