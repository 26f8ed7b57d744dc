import { messageOf } from "@flotilla/internal";
import type { IngressRule } from "@flotilla/units";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { type Account, readHtpasswd } from "../htpasswd.js";
import { hasOtherUsers } from "../protection.js";
import { type Route, routeName } from "../route-table.js";
import { routeFolder, routeId } from "./backend-files.js";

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

/**
 * Returns a route's rule with the secret that Caddy has loaded, if the route now names another one and its
 * protection is otherwise the same. `loaded` has Caddy's routes by name.
 */
export function withLoadedUsers(
  { rule, project }: Route,
  loaded: ReadonlyMap<string, Route> | undefined,
): IngressRule | undefined {
  const earlier = loaded?.get(routeName(rule));
  if (earlier?.rule.basicAuth === undefined || earlier.project !== project) return undefined;
  if (!hasOtherUsers(rule, earlier.rule)) return undefined;

  const outgoing = { ...rule, basicAuth: earlier.rule.basicAuth };
  return routeFolder(outgoing) === routeFolder(earlier.rule) ? outgoing : undefined;
}

/** Returns the route to serve. It keeps its loaded users until the leader has checked its new secret. */
export function withCheckedUsers(
  view: ClusterView,
  route: Route,
  loaded: ReadonlyMap<string, Route> | undefined,
): Route {
  const outgoing = withLoadedUsers(route, loaded);
  const isStillApproved = outgoing !== undefined && loginIdOf(view, outgoing) !== undefined;
  return isStillApproved ? { ...route, rule: outgoing } : route;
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
