// Safari deletes a site's local storage after a week without a visit, but keeps the cookies that its server has
// set. So a cookie has a copy of the login. It authorizes no request: only the page can have it read back.
import type { IncomingMessage } from "node:http";
import type { NewToken } from "@flotilla/client";

type Request = Pick<IncomingMessage, "headers">;

const NAME = "__Secure-flotilla-login";
/** A browser sends a cookie to every port of its host, so the path keeps it out of applications' requests. */
const ATTRIBUTES = "Path=/flotilla/v1/logins/current; Secure; HttpOnly; SameSite=Strict";
/** Safari, and every browser on an iPhone. Chromium names the version 537. */
const WEBKIT = /\bAppleWebKit\/6\d\d\./;

/** A Set-Cookie header that deletes the copy. */
export const NO_LOGIN_COOKIE: string = `${NAME}=; Max-Age=0; ${ATTRIBUTES}`;

/**
 * Returns the Set-Cookie header for a new login, if the browser needs one and the page is under `host`, the
 * dashboard's own name. Users open their applications under the server's other names.
 */
export function loginCookie(
  { headers: { origin = "", "user-agent": userAgent = "" } }: Request,
  host: string | undefined,
  { token, createdAt, expiresAt = createdAt }: NewToken,
): string | undefined {
  if (!WEBKIT.test(userAgent)) return undefined;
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
