import { Readable } from "node:stream";
import { messageOf } from "@flotilla/internal";
import type { Signature } from "openpgp";
import { ImageError } from "../errors.js";
import { printable } from "../registry/response.js";

/** The largest signature or key file, in bytes. */
export const OPENPGP_BYTES_MAX: number = 1024 * 1024;
const KEYS_MAX = 32;

/** An OpenPGP public key. */
export interface OpenPgpKey {
  /** The primary key's fingerprint in lower-case hexadecimal. */
  readonly fingerprint: string;
  /** The key in ASCII armor. */
  readonly key: string;
  /** The names that the key claims, made safe for a terminal. */
  readonly users: readonly string[];
}

/** Loads the optional dependency. Throws `unsupported` if it is not installed. */
async function loadOpenPgp(): Promise<typeof import("openpgp")> {
  try {
    return await import("openpgp");
  } catch (cause) {
    // The code has the prefix ERR_, except in a CommonJS bundle.
    if (!(cause as NodeJS.ErrnoException).code?.endsWith("MODULE_NOT_FOUND")) throw cause;
    const message = 'cannot use OpenPGP keys or signatures: the package "openpgp" is not installed';
    throw new ImageError("unsupported", message, { cause, hint: "run npm install openpgp@6" });
  }
}

/** Returns the armored blocks of a file, or nothing if it is binary. */
function armoredBlocks(bytes: Uint8Array): string[] {
  if ((bytes[0] ?? 0) & 0x80 && bytes[0] !== 0xef) return [];
  const parts = new TextDecoder().decode(bytes).split(/^(?=-----BEGIN PGP )/m);
  return parts.filter((part) => part.startsWith("-----BEGIN PGP "));
}

/** Reads the public keys in a file, armored or binary. Throws `invalid-argument`. */
export async function readOpenPgpKeys(bytes: Uint8Array): Promise<OpenPgpKey[]> {
  const { readKeys } = await loadOpenPgp();
  const refuse = (problem: string): never => {
    throw new ImageError("invalid-argument", `cannot read the OpenPGP key: ${printable(problem)}`, {
      hint: "export a public key with: gpg --armor --export KEY-ID",
    });
  };
  if (bytes.length > OPENPGP_BYTES_MAX) refuse("it is larger than 1 MiB");
  const blocks = armoredBlocks(bytes);
  const reading =
    blocks.length === 0
      ? [readKeys({ binaryKeys: bytes })]
      : blocks.map((armoredKeys) => readKeys({ armoredKeys }));
  const keys = (await Promise.all(reading).catch((error) => refuse(messageOf(error)))).flat();
  if (keys.length > KEYS_MAX) refuse(`the file has more than ${KEYS_MAX} keys`);
  if (keys.some((key) => key.isPrivate())) refuse("it is a private key");
  return keys.map((key) => ({
    fingerprint: key.getFingerprint(),
    key: key.armor(),
    users: key.getUserIDs().slice(0, 10).map(printable),
  }));
}

/** Returns the error for an ACI that fails verification. */
export function unverified(subject: string, reason: string, hint?: string): ImageError {
  return new ImageError("untrusted", `cannot verify ${subject}: ${reason}`, { hint });
}

/** The advice for an ACI whose signer is not trusted. */
export function trustHint(name?: string): string {
  return `run flotilla trust add --prefix aci://${name ?? "NAME"} with the publisher's key or --discover`;
}

async function readSignature(bytes: Uint8Array, subject: string): Promise<Signature> {
  const openpgp = await loadOpenPgp();
  const [armoredSignature] = armoredBlocks(bytes);
  const signature = await (armoredSignature === undefined
    ? openpgp.readSignature({ binarySignature: bytes })
    : openpgp.readSignature({ armoredSignature })
  ).catch(() => undefined);
  // A signature in text mode would still match after a change of line endings.
  const isUsable =
    signature !== undefined &&
    signature.packets.length <= KEYS_MAX &&
    signature.packets.every((packet) => packet.signatureType === openpgp.enums.signature.binary);
  if (isUsable) return signature;
  const hint = "sign it with: gpg --armor --detach-sign FILE.aci";
  throw unverified(
    subject,
    "its signature is not a detached OpenPGP signature of binary data",
    hint,
  );
}

/**
 * Checks a detached signature, and returns the fingerprints of the keys that made it.
 * Throws `untrusted` with the reason if none of the armored `keys` did.
 */
export async function verifyDetached(
  content: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  signatureBytes: Uint8Array,
  keys: readonly string[],
  subject: string,
): Promise<string[]> {
  const openpgp = await loadOpenPgp();
  const signature = await readSignature(signatureBytes, subject);
  const ids = signature.getSigningKeyIDs();
  const all = await Promise.all(keys.map((armoredKey) => openpgp.readKey({ armoredKey })));
  const signers = all.filter((key) => ids.some((id) => key.getKeys(id).length > 0));
  if (signers.length === 0) {
    const named = ids.map((id) => id.toHex()).join(", ");
    throw unverified(subject, `it is signed by key ${named}, which is not trusted`, trustHint());
  }
  const binary = Readable.toWeb(Readable.from(content, { objectMode: false }), {
    strategy: { highWaterMark: 1 },
  }) as never as import("openpgp").WebStream<Uint8Array>;
  const message = await openpgp.createMessage({ binary });
  const result = await openpgp.verify({
    message,
    signature,
    verificationKeys: signers,
    format: "binary" as const,
  });
  // The library hashes the content as it is read. Its streams cannot be iterated.
  const reader = (result.data as ReadableStream<Uint8Array>).getReader();
  while (!(await reader.read()).done);
  const valid: string[] = [];
  let reason = "";
  for (const { keyID, verified } of result.signatures) {
    // The library uses the first key with that ID.
    const signer = signers.find((key) => key.getKeys(keyID).length > 0);
    try {
      if ((await verified) && signer) valid.push(signer.getFingerprint());
    } catch (error) {
      if (signer) reason = printable(messageOf(error));
    }
  }
  if (valid.length > 0) return valid;
  const isAltered = /digest did not match|verification failed/i.test(reason);
  throw unverified(
    subject,
    isAltered ? "it does not match its signature" : `bad signature: ${reason}`,
  );
}
