/** cosign's key files: a PKCS #8 key in a NaCl secretbox whose key comes from scrypt. */
import { randomBytes, scrypt } from "node:crypto";
import * as v from "valibot";
import { ImageError } from "../errors.js";
import { readJson } from "./formats.js";

const Envelope = v.object({
  kdf: v.object({
    name: v.literal("scrypt"),
    // The three strengths that cosign accepts. Others could exhaust the memory.
    params: v.object({
      N: v.picklist([2 ** 15, 2 ** 16, 2 ** 17]),
      r: v.literal(8),
      p: v.literal(1),
    }),
    salt: v.string(),
  }),
  cipher: v.object({ name: v.literal("nacl/secretbox"), nonce: v.string() }),
  ciphertext: v.string(),
});

type Settings = Omit<v.InferOutput<typeof Envelope>, "ciphertext">;

async function boxOf({ kdf, cipher }: Settings, password: string) {
  const { xsalsa20poly1305 } = await import("@noble/ciphers/salsa.js");
  const key = await new Promise<Buffer>((resolve, reject) => {
    const options = { ...kdf.params, maxmem: 256 * 2 ** 20 };
    scrypt(password, Buffer.from(kdf.salt, "base64"), 32, options, (error, derived) =>
      error ? reject(error) : resolve(derived),
    );
  });
  return xsalsa20poly1305(key, Buffer.from(cipher.nonce, "base64"));
}

/** Returns the body of the PEM block, in base64. */
export async function encryptKey(der: Uint8Array, password: string): Promise<string> {
  const salt = randomBytes(32).toString("base64");
  const settings: Settings = {
    kdf: { name: "scrypt", params: { N: 2 ** 16, r: 8, p: 1 }, salt },
    cipher: { name: "nacl/secretbox", nonce: randomBytes(24).toString("base64") },
  };
  const ciphertext = Buffer.from((await boxOf(settings, password)).encrypt(der)).toString("base64");
  return Buffer.from(JSON.stringify({ ...settings, ciphertext })).toString("base64");
}

/** Reverses {@link encryptKey}. Throws `invalid-argument`. */
export async function decryptKey(body: string, password: string): Promise<Buffer> {
  const envelope = readJson(Envelope, Buffer.from(body, "base64"));
  if (envelope === undefined)
    throw new ImageError("invalid-argument", "the private key is damaged");
  const box = await boxOf(envelope, password);
  try {
    return Buffer.from(box.decrypt(Buffer.from(envelope.ciphertext, "base64")));
  } catch (cause) {
    const message = "the password is wrong, or the private key is damaged";
    throw new ImageError("invalid-argument", message, { cause });
  }
}
