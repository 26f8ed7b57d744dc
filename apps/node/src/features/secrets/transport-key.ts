import {
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  hkdfSync,
  type KeyObject,
} from "node:crypto";
import { decrypt, encrypt } from "./cipher.js";

/**
 * An X25519 key pair that exists only in this process. Two machines that know each other's public key
 * from the store exchange encrypted and authenticated messages with it. So a secret reaches only the
 * machine that it is meant for, even if the API has no TLS or all machines share one certificate.
 */
export class TransportKey {
  /** SPKI in base64. */
  readonly publicKey: string;
  readonly #privateKey: KeyObject;

  constructor() {
    const { publicKey, privateKey } = generateKeyPairSync("x25519");
    this.publicKey = publicKey.export({ type: "spki", format: "der" }).toString("base64");
    this.#privateKey = privateKey;
  }

  /** Encrypts a message to the owner of a public key. Returns base64. */
  wrap(recipient: string, label: string, value: Uint8Array): string {
    const key = this.#shared(recipient, `${this.publicKey} ${recipient}`);
    return encrypt(key, label, value).toString("base64");
  }

  /** Returns undefined unless the owner of `sender` wrapped the message for this key and label. */
  unwrap(sender: string, label: string, wrapped: string): Buffer | undefined {
    const key = this.#shared(sender, `${sender} ${this.publicKey}`);
    return decrypt(key, label, Buffer.from(wrapped, "base64"));
  }

  #shared(other: string, direction: string): Uint8Array {
    const key = Buffer.from(other, "base64");
    const publicKey = createPublicKey({ key, type: "spki", format: "der" });
    const secret = diffieHellman({ privateKey: this.#privateKey, publicKey });
    return new Uint8Array(hkdfSync("sha256", secret, "flotilla transport", direction, 32));
  }
}
