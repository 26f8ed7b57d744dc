import { messageOf } from "@flotilla/internal";
import { type CommitContext, commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { encodeRecord, type Records } from "../../../state/records.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { deleteOp, putOp } from "../../../state/writes/registry.js";
import { currentValueId } from "../certificates/wanted.js";
import { type ClusterRoutes, ROUTE_KINDS } from "../cluster-routes.js";
import { readHtpasswd } from "../htpasswd.js";
import { routeId } from "../proxy/backend-files.js";
import { NOT_GRANTED } from "../records.js";
import { type Route, routeName } from "../route-table.js";

/** The parts of the daemon that {@link loginController} uses. */
export interface LoginControllerOptions extends CommitContext {
  readonly view: ClusterView;
  readonly routes: ClusterRoutes;
  /** Decrypts a stored value. */
  readonly read: (id: string) => Promise<Uint8Array>;
  /** Tells whether a unit may still use a secret. */
  readonly mayUse: (unit: string, secret: string) => boolean;
}

type LoginRecord = Records["ingressLogin"];

const RETRY_MS = 5_000;
/** Keeps a transaction below etcd's limit. The write starts the next pass. */
const WRITES_MAX = 64;

/** Records which value has the users of each route with `basic-auth=`. Workers see no secrets' records. */
export function loginController(options: LoginControllerOptions): Controller {
  const { keys, view, routes } = options;
  return {
    async run(leadership) {
      const wanted = new Map<string, LoginRecord>();
      const known = view.records.ingressLogin;
      for (const route of routes.table().routes) {
        const { basicAuth: secret } = route.rule;
        if (secret === undefined) continue;
        const name = routeId(routeName(route.rule));
        wanted.set(name, await decide(options, route, secret, known.get(name)?.value));
      }
      const success = [...wanted].flatMap(([name, record]) => {
        const next = encodeRecord("ingressLogin", record);
        const current = known.get(name)?.value;
        if (current && next === encodeRecord("ingressLogin", current)) return [];
        return putOp(keys.of("ingressLogin", name), next);
      });
      if (success.length > 0) {
        await commit(options, leadership, { success: success.slice(0, WRITES_MAX) });
      }
      await deleteUnusedLogins(options, leadership);
      return [...wanted.values()].some(({ id }) => id === undefined) ? RETRY_MS : undefined;
    },
  };
}

async function deleteUnusedLogins(
  options: LoginControllerOptions,
  leadership: number,
): Promise<void> {
  const { keys, view, routes } = options;
  if (view.records.ingressLogin.size === 0 || !view.canReadAll()) return;

  const withPassword = routes.table().routes.filter(({ rule }) => rule.basicAuth !== undefined);
  const used = new Set(withPassword.map(({ rule }) => routeId(routeName(rule))));
  const unused = [...view.records.ingressLogin.keys()].filter((name) => !used.has(name));
  if (unused.length === 0) return;

  await commit(options, leadership, {
    compare: view.noneNewer(...ROUTE_KINDS),
    success: unused.slice(0, WRITES_MAX).map((name) => deleteOp(keys.of("ingressLogin", name))),
  });
}

async function decide(
  { view, read, mayUse }: LoginControllerOptions,
  { claims }: Route,
  secret: string,
  known: LoginRecord | undefined,
): Promise<LoginRecord> {
  const naming = claims.filter(({ rule }) => rule.basicAuth === secret);
  // If only a hold names the secret, it protects all units of the route.
  const users = naming.length > 0 ? naming : claims;
  if (!users.every(({ unit }) => mayUse(unit, secret))) {
    return { secret, error: NOT_GRANTED };
  }
  const id = currentValueId(view, secret);
  if (id === undefined) return { secret, error: "does not exist" };
  if (known?.id === id) return known;
  let value: Uint8Array | undefined;
  try {
    value = await read(id);
    readHtpasswd(value);
    return { secret, id };
  } catch (error) {
    if (value === undefined) return { secret, error: `cannot be read: ${messageOf(error)}` };
    return { secret, id, error: `is invalid: ${messageOf(error)}` };
  }
}
