import { createHash, randomBytes, timingSafeEqual } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { identityOf, identityRecords } from "../../state/membership/identity.js";
import type { TokenRecord } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** `flotilla_ID_SECRET`. The prefix lets secret scanners recognize a leaked token. */
const TOKEN = /^flotilla_([0-9a-f]{12})_([\w-]{43})$/;

/** The records that decide whether a token is valid. */
export type TokenView = Pick<ClusterView, "tokens" | "records">;

/** A token's record, with its ID and revision. */
export interface FoundToken {
  readonly id: string;
  readonly value: TokenRecord;
  readonly modRevision: number;
}

/** Creates a token with 256 random bits, and the ID and hash that the cluster stores. */
export function makeToken(
  project?: string,
  login?: TokenRecord["login"],
): {
  readonly id: string;
  readonly token: string;
  readonly hash: string;
} {
  const id = randomBytes(6).toString("hex");
  const token = `flotilla_${id}_${randomBytes(32).toString("base64url")}`;
  return { id, token, hash: hashOf(token, project, login) };
}

/** Returns the token in a request's Authorization header. */
export function bearerToken({ headers }: Pick<IncomingMessage, "headers">): string | undefined {
  return /^Bearer (\S+)$/i.exec(headers.authorization ?? "")?.[1];
}

/** Tells whether a record has not expired. A link or a login also needs its maker to be valid. */
export function isValid(record: TokenRecord, view: TokenView, now: number = Date.now()): boolean {
  if ((record.expiresAt ?? Number.POSITIVE_INFINITY) <= now) return false;
  // A link or a login expires no later than its maker, so only revocation is left to check.
  const { token, certificate } = record.login?.maker ?? {};
  if (token !== undefined) return view.tokens.has(token);
  if (certificate === undefined) return true;
  const claim = { ...certificate, kind: "user", role: record.role } as const;
  return identityOf(claim, identityRecords(view)).kind !== "revoked";
}

/** Returns a token or login, or undefined if it is unknown, revoked, expired, or only a link. */
export function findToken(
  token: string,
  view: TokenView,
  now: number = Date.now(),
): FoundToken | undefined {
  const found = find(token, view, now);
  return found?.value.login?.stage === "link" ? undefined : found;
}

/** Returns the unused login link that has this code. */
export function findLink(
  code: string,
  view: TokenView,
  now: number = Date.now(),
): FoundToken | undefined {
  const found = find(code, view, now);
  return found?.value.login?.stage === "link" ? found : undefined;
}

function find(secret: string, view: TokenView, now: number): FoundToken | undefined {
  const id = TOKEN.exec(secret)?.[1] ?? "";
  const stored = view.tokens.get(id);
  if (stored === undefined || !isValid(stored.value, view, now)) return undefined;
  const { value, modRevision } = stored;
  const given = Buffer.from(hashOf(secret, value.project, value.login));
  const kept = Buffer.from(value.hash);
  const isRight = given.length === kept.length && timingSafeEqual(given, kept);
  return isRight ? { id, value, modRevision } : undefined;
}

/**
 * A fast hash is enough, because 256 random bits cannot be guessed. The project and a login's stage
 * are hashed too, so that a daemon that ignores those fields finds no match instead of a token
 * without their limits.
 */
function hashOf(token: string, project: string | undefined, login: TokenRecord["login"]): string {
  const limited = project === undefined ? token : `${token} ${project}`;
  const text = login === undefined ? limited : `${limited}\n${login.stage}`;
  return createHash("sha256").update(text).digest("hex");
}
