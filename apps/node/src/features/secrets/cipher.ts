import { createCipheriv, createDecipheriv, randomBytes } from "node:crypto";

const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** AES-256-GCM with a random nonce. The label is authenticated but not included in the result. */
export function encrypt(key: Uint8Array, label: string, value: Uint8Array): Buffer {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv("aes-256-gcm", key, nonce).setAAD(Buffer.from(label));
  return Buffer.concat([nonce, cipher.update(value), cipher.final(), cipher.getAuthTag()]);
}

/** Returns undefined if the key or the label differs, or if the data was changed. */
export function decrypt(key: Uint8Array, label: string, data: Uint8Array): Buffer | undefined {
  if (data.length < NONCE_BYTES + TAG_BYTES) return undefined;
  const decipher = createDecipheriv("aes-256-gcm", key, data.subarray(0, NONCE_BYTES))
    .setAAD(Buffer.from(label))
    .setAuthTag(data.subarray(-TAG_BYTES));
  try {
    const value = decipher.update(data.subarray(NONCE_BYTES, -TAG_BYTES));
    return Buffer.concat([value, decipher.final()]);
  } catch {
    return undefined;
  }
}
