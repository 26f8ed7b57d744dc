import { createHash } from "node:crypto";
import { ImageError } from "../errors.js";
import type { Digest } from "./types.js";

const DIGEST = /^(?:sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$/;

/** Returns true if `text` is a well-formed SHA-256 or SHA-512 digest. */
export function isDigest(text: string): boolean {
  return DIGEST.test(text);
}

/** Splits a digest into parts that are safe in a path. Throws `invalid-reference` if it is malformed. */
export function splitDigest(digest: Digest): { algorithm: string; hex: string } {
  if (!isDigest(digest)) {
    throw new ImageError("invalid-reference", `invalid digest ${JSON.stringify(digest)}`, {
      hint: "a digest is sha256: followed by 64 lowercase hexadecimal digits",
    });
  }
  return { algorithm: digest.slice(0, 6), hex: digest.slice(7) };
}

/** Hashes a small document on the calling thread. */
export function digestOf(content: Uint8Array | string, algorithm = "sha256"): Digest {
  return `${algorithm}:${createHash(algorithm).update(content).digest("hex")}`;
}

/** Returns the chain ID of each layer, which identifies the layer together with all below it. */
export function chainIds(diffIds: readonly Digest[]): Digest[] {
  const chain: Digest[] = [];
  for (const diffId of diffIds) {
    const parent = chain.at(-1);
    chain.push(parent === undefined ? diffId : digestOf(`${parent} ${diffId}`));
  }
  return chain;
}
