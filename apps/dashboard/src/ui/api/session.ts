import { type Signal, signal } from "@preact/signals";

const STORAGE_KEY = "flotilla.token";

/**
 * The bearer token. It is never a cookie: the browser then sends no credential by itself, and
 * another site cannot act for the user.
 */
export const token: Signal<string | undefined> = signal(
  localStorage.getItem(STORAGE_KEY) ?? undefined,
);

/** Why the last session ended, for the login page. */
export const logoutReason: Signal<string | undefined> = signal(undefined);

export function logIn(value: string): void {
  localStorage.setItem(STORAGE_KEY, value);
  logoutReason.value = undefined;
  token.value = value;
}

export function logOut(reason?: string): void {
  localStorage.removeItem(STORAGE_KEY);
  logoutReason.value = reason;
  token.value = undefined;
}

/** Takes the token from a login link, and removes it from the address bar. */
function readLoginLink(): void {
  const value = /^#token=([\w-]+)$/.exec(location.hash)?.[1];
  if (value === undefined) return;
  history.replaceState(null, "", "#/");
  logIn(value);
}

readLoginLink();
addEventListener("hashchange", readLoginLink);
addEventListener("storage", ({ key, newValue }) => {
  if (key === STORAGE_KEY) token.value = newValue ?? undefined;
});
