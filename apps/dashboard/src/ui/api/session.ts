import type { ErrorBody, NewToken } from "@flotilla/client";
import { type Signal, signal } from "@preact/signals";

const STORAGE_KEY = "flotilla.token";
/** Present if the token came from a one-time link. Logging out then revokes it. */
const FROM_LINK_KEY = "flotilla.from-link";
const TIMEOUT_MS = 30_000;

/**
 * The bearer token. It is never a cookie: the browser then sends no credential by itself, and
 * another site cannot act for the user.
 */
export const token: Signal<string | undefined> = signal(
  localStorage.getItem(STORAGE_KEY) ?? undefined,
);

/** Why the last session ended, for the login page. */
export const logoutReason: Signal<string | undefined> = signal(undefined);

/** True while a one-time link is being exchanged for a token. */
export const isLoggingIn: Signal<boolean> = signal(false);

export function logIn(value: string): void {
  localStorage.setItem(STORAGE_KEY, value);
  localStorage.removeItem(FROM_LINK_KEY);
  logoutReason.value = undefined;
  token.value = value;
}

/** Forgets the token. `reason` is the cluster's refusal of it; without one, the user has asked. */
export function logOut(reason?: string): void {
  const current = token.peek();
  const isFromLink = localStorage.getItem(FROM_LINK_KEY) !== null;
  localStorage.removeItem(STORAGE_KEY);
  localStorage.removeItem(FROM_LINK_KEY);
  logoutReason.value = reason;
  token.value = undefined;
  if (reason !== undefined || current === undefined || !isFromLink) return;

  send("DELETE", "logins/current", current).catch(({ message }: Error) => {
    logoutReason.value = `this browser has forgotten its login, but could not revoke it: ${message}`;
  });
}

/** Exchanges a link's code for a token. If that fails, an earlier login stays. */
async function logInByLink(code: string): Promise<void> {
  isLoggingIn.value = true;
  try {
    const response = await send("POST", "logins", code);
    const login: NewToken = await response.json();
    logIn(login.token);
    localStorage.setItem(FROM_LINK_KEY, "yes");
  } catch (error) {
    logoutReason.value = (error as Error).message;
  } finally {
    isLoggingIn.value = false;
  }
}

async function send(method: string, path: string, secret: string): Promise<Response> {
  const response = await fetch(`/flotilla/v1/${path}`, {
    method,
    headers: { authorization: `Bearer ${secret}` },
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).catch(() => {
    throw new Error("the cluster does not respond");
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
  if (kind === "token") logIn(secret);
  else void logInByLink(secret);
}

readLoginLink();
addEventListener("hashchange", readLoginLink);
addEventListener("storage", ({ key, newValue }) => {
  if (key === STORAGE_KEY) token.value = newValue ?? undefined;
});
