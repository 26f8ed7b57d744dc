import { createHash, randomBytes, timingSafeEqual } from "node:crypto";
import type { TokenRecord } from "../../state/records.js";

/** `flotilla_ID_SECRET`: known at sight, so that scanners find one that leaked. */
const TOKEN = /^flotilla_([0-9a-f]{12})_([\w-]{43})$/;

/** A new token of 256 random bits, and what the cluster keeps of it. */
export function makeToken(): {
  readonly id: string;
  readonly token: string;
  readonly hash: string;
} {
  const id = randomBytes(6).toString("hex");
  const token = `flotilla_${id}_${randomBytes(32).toString("base64url")}`;
  return { id, token, hash: hashOf(token) };
}

export function isExpired(
  { expiresAt = Number.POSITIVE_INFINITY }: TokenRecord,
  now: number = Date.now(),
): boolean {
  return expiresAt <= now;
}

/** The record of a token that holds; undefined for one that is unknown, revoked or expired. */
export function findToken(
  token: string,
  records: ReadonlyMap<string, { readonly value: TokenRecord }>,
  now: number = Date.now(),
): TokenRecord | undefined {
  const record = records.get(TOKEN.exec(token)?.[1] ?? "")?.value;
  if (record === undefined || isExpired(record, now)) return undefined;
  const [given, kept] = [Buffer.from(hashOf(token)), Buffer.from(record.hash)];
  return given.length === kept.length && timingSafeEqual(given, kept) ? record : undefined;
}

/** A fast hash will do: nobody guesses 256 random bits. */
function hashOf(token: string): string {
  return createHash("sha256").update(token).digest("hex");
}
