import type { ErrorBody, LoginLink, NewToken } from "@flotilla/client";
import { type Signal, signal } from "@preact/signals";

const STORAGE_KEY = "flotilla.token";
/** Present if the token is a login, which logging out revokes. Otherwise it came from a `#token=` link. */
const IS_LOGIN_KEY = "flotilla.from-link";
/** Present after a logout, so that a login that could not be revoked is not recalled from its cookie. */
const LOGGED_OUT_KEY = "flotilla.logged-out";
const API_TOKEN_PREFIX = "flotilla_";
const TIMEOUT_MS = 30_000;

/**
 * The bearer token. No cookie authorizes a request: the browser then sends no credential by itself,
 * and another site cannot act for the user.
 */
export const token: Signal<string | undefined> = signal(
  localStorage.getItem(STORAGE_KEY) ?? undefined,
);

/** Why the last session ended, for the login page. */
export const logoutReason: Signal<string | undefined> = signal(undefined);

/** True while a login is being requested or recalled. */
export const isLoggingIn: Signal<boolean> = signal(false);

/** Tells whether a token is the key of `flotilla dashboard`, which ends with that command. */
export function isCommandKey(value: string): boolean {
  return !value.startsWith(API_TOKEN_PREFIX);
}

function remember(value: string, { isLogin }: { readonly isLogin: boolean }): void {
  localStorage.setItem(STORAGE_KEY, value);
  if (isLogin) localStorage.setItem(IS_LOGIN_KEY, "yes");
  else localStorage.removeItem(IS_LOGIN_KEY);
  localStorage.removeItem(LOGGED_OUT_KEY);
  logoutReason.value = undefined;
  token.value = value;
}

/** Forgets the token. `reason` is the cluster's refusal of it; without one, the user has asked. */
export function logOut(reason?: string): void {
  const current = token.peek();
  const isLogin = localStorage.getItem(IS_LOGIN_KEY) !== null;
  localStorage.removeItem(STORAGE_KEY);
  localStorage.removeItem(IS_LOGIN_KEY);
  localStorage.setItem(LOGGED_OUT_KEY, "yes");
  logoutReason.value = reason;
  token.value = undefined;
  if (reason !== undefined || current === undefined || !isLogin) return;

  send("DELETE", "logins/current", current).catch(({ message }: Error) => {
    logoutReason.value = `this browser has forgotten its login, but could not revoke it: ${message}`;
  });
}

/** Exchanges a link's code for a login. If that fails, an earlier login stays. */
async function logInByLink(code: string): Promise<void> {
  try {
    await whileLoggingIn(useLink(code));
  } catch (error) {
    logoutReason.value = (error as Error).message;
  }
}

/** Exchanges a typed API token for a login, so that the browser never stores the token itself. */
export async function logInByToken(value: string): Promise<void> {
  if (isCommandKey(value)) return remember(value, { isLogin: false });

  const exchange = async (): Promise<void> => {
    const link: LoginLink = await (await send("POST", "login-links", value)).json();
    await useLink(link.code);
  };
  try {
    await whileLoggingIn(exchange());
  } catch {
    // A cluster without a majority makes no login, but can still be looked at until this page is closed.
    // If the token is wrong, the first request logs out with the reason.
    logoutReason.value = undefined;
    token.value = value;
  }
}

async function useLink(code: string): Promise<void> {
  const login: NewToken = await (await send("POST", "logins", code)).json();
  remember(login.token, { isLogin: true });
}

/** Safari clears the storage of a site that is not visited for a week. The login's cookie needs TLS. */
function mayHaveLostLogin(): boolean {
  const isUnknown = token.peek() === undefined && localStorage.getItem(LOGGED_OUT_KEY) === null;
  return isUnknown && !isLoggingIn.peek() && location.protocol === "https:";
}

async function recallLogin(): Promise<void> {
  const recall = async (): Promise<void> => {
    const login: { token?: string } = await (await send("GET", "logins/current")).json();
    if (login.token !== undefined) remember(login.token, { isLogin: true });
  };
  // The login page is the right answer to any failure.
  await whileLoggingIn(recall()).catch(() => undefined);
}

function whileLoggingIn(work: Promise<void>): Promise<void> {
  isLoggingIn.value = true;
  return work.finally(() => {
    isLoggingIn.value = false;
  });
}

async function send(method: string, path: string, secret?: string): Promise<Response> {
  const response = await fetch(`/flotilla/v1/${path}`, {
    method,
    headers: secret === undefined ? {} : { authorization: `Bearer ${secret}` },
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).catch(() => {
    throw new Error("the server does not respond");
  });
  if (response.ok) return response;
  const { error } = (await response.json().catch(() => ({}))) as Partial<ErrorBody>;
  const message = error?.message ?? `HTTP ${response.status}`;
  throw new Error(error?.hint ? `${message}; ${error.hint}` : message);
}

/** Takes the secret from a link's fragment, which no server sees, and removes it from the address bar. */
function readLoginLink(): void {
  const [, kind, secret] = /^#(token|login)=([\w-]+)$/.exec(location.hash) ?? [];
  if (secret === undefined) return;
  history.replaceState(null, "", "#/");
  if (kind === "token") remember(secret, { isLogin: false });
  else void logInByLink(secret);
}

readLoginLink();
if (mayHaveLostLogin()) void recallLogin();
addEventListener("hashchange", readLoginLink);
addEventListener("storage", ({ key, newValue }) => {
  if (key === STORAGE_KEY) token.value = newValue ?? undefined;
});
