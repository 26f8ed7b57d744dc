import { createHash, randomBytes, timingSafeEqual } from "node:crypto";
import type { TokenRecord } from "../../state/records.js";

/** `flotilla_ID_SECRET`. The prefix lets secret scanners recognize a leaked token. */
const TOKEN = /^flotilla_([0-9a-f]{12})_([\w-]{43})$/;

/** Creates a token with 256 random bits, and the ID and hash that the cluster stores. */
export function makeToken(project?: string): {
  readonly id: string;
  readonly token: string;
  readonly hash: string;
} {
  const id = randomBytes(6).toString("hex");
  const token = `flotilla_${id}_${randomBytes(32).toString("base64url")}`;
  return { id, token, hash: hashOf(token, project) };
}

export function isExpired(
  { expiresAt = Number.POSITIVE_INFINITY }: TokenRecord,
  now: number = Date.now(),
): boolean {
  return expiresAt <= now;
}

/** Returns a valid token's record, or undefined if the token is unknown, revoked or expired. */
export function findToken(
  token: string,
  records: ReadonlyMap<string, { readonly value: TokenRecord }>,
  now: number = Date.now(),
): TokenRecord | undefined {
  const record = records.get(TOKEN.exec(token)?.[1] ?? "")?.value;
  if (record === undefined || isExpired(record, now)) return undefined;
  const [given, kept] = [Buffer.from(hashOf(token, record.project)), Buffer.from(record.hash)];
  return given.length === kept.length && timingSafeEqual(given, kept) ? record : undefined;
}

/**
 * A fast hash is enough, because 256 random bits cannot be guessed. The project is hashed too, so
 * that a daemon that ignores that field finds no match instead of an unlimited token.
 */
function hashOf(token: string, project: string | undefined): string {
  const text = project === undefined ? token : `${token} ${project}`;
  return createHash("sha256").update(text).digest("hex");
}
