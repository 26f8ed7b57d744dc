import { messageOf } from "@flotilla/internal";
import type { IngressRule } from "@flotilla/units";
import type { ClusterView } from "../../../state/cluster-view.js";
import { type Account, readHtpasswd } from "../htpasswd.js";
import { routeName } from "../route-table.js";
import { routeId } from "./backend-files.js";

/** The users of a route. `id` names the secret's value. */
export interface Login {
  readonly id: string;
  readonly accounts: readonly Account[];
}

/** Returns the ID of the value that has a route's users, if the leader has approved one. */
export function loginIdOf(view: ClusterView, rule: IngressRule): string | undefined {
  const record = view.records.ingressLogin.get(routeId(routeName(rule)))?.value;
  return record?.secret === rule.basicAuth && record?.error === undefined ? record?.id : undefined;
}

/** Returns Caddy's handlers for a login. The variable lets {@link LoginCache.adopt} find it. */
export function loginHandlers({ id, accounts }: Login, realm: string): object[] {
  const basic = { hash: { algorithm: "bcrypt" }, hash_cache: {}, realm, accounts };
  return [
    { handler: "vars", login: id },
    { handler: "authentication", providers: { http_basic: basic } },
  ];
}

/** Keeps the users of the served routes in memory. */
export class LoginCache {
  readonly #fetch: (id: string) => Promise<Uint8Array>;
  #byId = new Map<string, Login>();

  constructor(fetch: (id: string) => Promise<Uint8Array>) {
    this.#fetch = fetch;
  }

  /** Takes over the users in any part of a running Caddy's configuration. */
  adopt(part: unknown): void {
    if (typeof part !== "object" || part === null) return;
    const [first, second] = Array.isArray(part) ? part : [];
    const accounts = second?.providers?.http_basic?.accounts;
    if (accounts !== undefined) this.#byId.set(first.login, { id: first.login, accounts });
    for (const child of Object.values(part)) this.adopt(child);
  }

  /** Returns the logins that are available, and forgets all others. An older value never stands in. */
  async resolve(
    ids: readonly string[],
  ): Promise<{ readonly logins: ReadonlyMap<string, Login>; readonly error?: string }> {
    const logins = new Map<string, Login>();
    const errors: string[] = [];
    for (const id of new Set(ids)) {
      const known = this.#byId.get(id);
      // Two failures mean that no manager answers, and each takes seconds.
      if (known === undefined && errors.length >= 2) continue;
      try {
        logins.set(id, known ?? { id, accounts: readHtpasswd(await this.#fetch(id)) });
      } catch (cause) {
        errors.push(`cannot get the users in ${id}: ${messageOf(cause)}`);
      }
    }
    this.#byId = logins;
    return { logins, ...(errors[0] && { error: errors[0] }) };
  }
}
