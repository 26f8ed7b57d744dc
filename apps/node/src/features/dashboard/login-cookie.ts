// Safari deletes a site's local storage after a week without a visit, but keeps the cookies that its server has
// set. So a cookie has a copy of the login. It authorizes no request: only the page can have it read back.
import type { IncomingMessage } from "node:http";
import type { NewToken } from "@flotilla/client";

type Request = Pick<IncomingMessage, "headers">;

/** With this prefix, a browser takes the cookie from no other name of the domain. */
const NAME = "__Host-flotilla-login";
const ATTRIBUTES = "Path=/; Secure; HttpOnly; SameSite=Strict";

/** A Set-Cookie header that deletes the copy. */
export const NO_LOGIN_COOKIE: string = `${NAME}=; Max-Age=0; ${ATTRIBUTES}`;

/**
 * Returns the Set-Cookie header for a new login, if its page is under `host`, the dashboard's own name.
 * A browser sends a cookie to every port, so applications would get it under any other name of the server.
 */
export function loginCookie(
  { headers: { origin = "" } }: Request,
  host: string | undefined,
  { token, createdAt, expiresAt = createdAt }: NewToken,
): string | undefined {
  if (!URL.canParse(origin) || new URL(origin).hostname !== host) return undefined;
  const seconds = Math.floor((expiresAt - createdAt) / 1_000);
  return `${NAME}=${token}; Max-Age=${seconds}; ${ATTRIBUTES}`;
}

/** Returns the token in a request's cookie, if the browser says that the dashboard's page has sent the request. */
export function tokenInCookie({ headers }: Request): string | undefined {
  if (headers["sec-fetch-site"] !== "same-origin") return undefined;
  const cookies = (headers.cookie ?? "").split(";").map((cookie) => cookie.trim());
  return cookies.find((cookie) => cookie.startsWith(`${NAME}=`))?.slice(NAME.length + 1);
}
