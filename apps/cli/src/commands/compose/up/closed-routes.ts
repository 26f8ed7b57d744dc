import type { Consequence, IngressRoute } from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import { printable } from "../../../output/printable.js";

/** Returns the work that is undone if a route refuses all requests because of its `basic-auth` secret. */
export function closedByUsers({ host, path, closed, users }: IngressRoute): Consequence[] {
  // Until the leader has checked the present value, the reason may be that of an earlier one.
  if (!users?.checked || !closed?.startsWith(`secret ${users.secret} `)) return [];
  const address = printable(`${host}${path}`);
  const message = `${address} refuses all requests: ${printable(closed)}`;
  const fix = users.secret.startsWith("compose.")
    ? "put them in the secret's file, and run flotilla compose up"
    : `flotilla secret set ${printable(users.secret)} FILE`;
  const hint = `store the lines that htpasswd -nB USER prints: ${fix}`;
  return [consequence("route-closed", address, message, hint)];
}
