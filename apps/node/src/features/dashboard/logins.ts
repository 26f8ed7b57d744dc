// Links and logins are token records. Both name the credential that made the link, and end with it.
import type { Caller } from "../../api/auth/caller.js";
import { NodeError } from "../../errors.js";
import { USER_ROLES } from "../../state/membership/identity.js";
import type { TokenRecord } from "../../state/records.js";

/** A record that has no secret yet. */
type Draft = Omit<TokenRecord, "hash"> & Required<Pick<TokenRecord, "expiresAt" | "login">>;
type Tokens = ReadonlyMap<string, { readonly value: TokenRecord }>;

const LINK_MS = 10 * 60_000;
const LOGIN_MS = 90 * 24 * 3_600_000;
/** The most unused links and logins of one credential. Even a reader makes them, so they are bounded. */
const COUNT_MAX = { link: 5, session: 20 } as const;

/** Returns a link with the caller's rights. Throws if nothing could end it together with the caller. */
export function linkOf(caller: Caller, tokens: Tokens, now: number): Draft {
  const { credential, project, name } = caller;
  const role = USER_ROLES.find((each) => each === caller.role);
  const isLogin = tokens.get(credential?.token ?? "")?.value.login !== undefined;
  const isTraceable = caller.kind === "local" || credential !== undefined;
  if (role === undefined || isLogin || !isTraceable) {
    throw new NodeError("not-allowed", `${name} cannot make a login link`, {
      hint: "run flotilla dashboard on a manager, or with a context or a token",
    });
  }
  return {
    name: `dashboard link of ${name}`,
    role,
    ...(project !== undefined && { project }),
    createdAt: now,
    expiresAt: Math.min(now + LINK_MS, credential?.expiresAt ?? Infinity),
    login: { stage: "link", maker: { ...credential, name } },
  };
}

/** Returns the login that a link gives on `device`. */
export function loginOf(
  { role, project, login }: TokenRecord,
  now: number,
  device?: string,
): Draft {
  if (login?.stage !== "link") throw new Error("only a link gives a login");
  const { maker } = login;
  return {
    name: `dashboard login of ${maker.name}${device === undefined ? "" : ` (${device})`}`,
    role,
    ...(project !== undefined && { project }),
    createdAt: now,
    expiresAt: Math.min(now + LOGIN_MS, maker.expiresAt ?? Infinity),
    login: { stage: "session", maker },
  };
}

/** Returns the IDs of the oldest links or logins of the same maker, which must go to make room for `added`. */
export function displacedBy(added: Pick<TokenRecord, "login">, tokens: Tokens): string[] {
  if (added.login === undefined) return [];
  const { stage, maker } = added.login;
  const siblings = [...tokens].filter(
    ([, { value }]) =>
      value.login?.stage === stage &&
      value.login.maker.token === maker.token &&
      value.login.maker.certificate?.keyFingerprint === maker.certificate?.keyFingerprint,
  );
  const newestFirst = siblings.sort(([, a], [, b]) => b.value.createdAt - a.value.createdAt);
  return newestFirst.slice(COUNT_MAX[stage] - 1).map(([id]) => id);
}
