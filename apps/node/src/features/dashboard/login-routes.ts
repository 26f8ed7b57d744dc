import type { IncomingMessage } from "node:http";
import type { LoginLink, NewToken } from "@flotilla/client";
import type { RequestOp } from "@flotilla/kv";
import type { Caller } from "../../api/auth/caller.js";
import { managerHint } from "../../api/auth/managers.js";
import { bearerToken, findLink, findToken, isValid, makeToken } from "../../api/auth/tokens.js";
import { sendJson } from "../../api/http-errors.js";
import { noteOutcome } from "../../api/observed-request.js";
import type { Router } from "../../api/router.js";
import { tokenInfo } from "../../api/token-routes.js";
import { NodeError } from "../../errors.js";
import { encodeRecord, type TokenRecord } from "../../state/records.js";
import { deleteOp, putOp, unchanged } from "../../state/writes/registry.js";
import { deletionsMax } from "../../store/txn-limit.js";
import type { FeatureContext } from "../feature.js";
import { dashboardInfo } from "./address.js";
import { deviceName } from "./device-name.js";
import { loginCookie, NO_LOGIN_COOKIE, tokenInCookie } from "./login-cookie.js";
import { displacedBy, linkOf, loginOf } from "./logins.js";

type LoginOptions = Pick<FeatureContext, "store" | "keys" | "view" | "registry" | "machineId">;

/** Registers the routes that create login links, exchange them for logins, recall a login, and log out. */
export function loginRoutes(router: Router, options: LoginOptions): void {
  const { view, registry, machineId } = options;
  router
    .on("POST /flotilla/v1/login-links", async ({ response, caller }) => {
      sendJson(response, 200, await createLink(caller, options));
    })
    .on("POST /flotilla/v1/logins", async ({ request, response, signal }) => {
      const login = await useLink(request, signal, options);
      noteOutcome(request, { body: { name: login.name, role: login.role } });
      const cookie = loginCookie(request, dashboardInfo(view, machineId).host, login);
      if (cookie !== undefined) response.setHeader("set-cookie", cookie);
      sendJson(response, 200, login);
    })
    .on("GET /flotilla/v1/logins/current", ({ request, response }) => {
      const token = tokenInCookie(request) ?? "";
      const isLogin = findToken(token, view)?.value.login !== undefined;
      response.setHeader("cache-control", "no-store");
      sendJson(response, 200, isLogin ? { token } : {});
    })
    .on("DELETE /flotilla/v1/logins/current", async ({ response, caller }) => {
      const id = caller.credential?.token;
      if (id === undefined || view.tokens.get(id)?.value.login === undefined) {
        throw new NodeError("not-found", `${caller.name} is not a login of the dashboard`, {
          hint: "flotilla token revoke and flotilla context revoke end other credentials",
        });
      }
      await registry.revokeToken(id);
      response.writeHead(204, { "set-cookie": NO_LOGIN_COOKIE }).end();
    });
}

async function createLink(caller: Caller, options: LoginOptions): Promise<LoginLink> {
  const { store, view, machineId } = options;
  const link = linkOf(caller, view.tokens, Date.now());
  const { id, token: code, hash } = makeToken(link.project, link.login);
  const success = writesFor(id, { ...link, hash }, options);
  const { revision } = await store.txn({ compare: [], success });
  await view.reaches(revision);

  const { url } = dashboardInfo(view, machineId);
  return { id, code, ...(url && { url: `${url}#login=${code}` }), expiresAt: link.expiresAt };
}

/** Replaces a link with a login in one transaction, so that one of several concurrent uses succeeds. */
async function useLink(
  request: IncomingMessage,
  signal: AbortSignal,
  options: LoginOptions,
): Promise<NewToken> {
  const { store, keys, view, machineId } = options;
  if (view.machines.get(machineId)?.value.worker) {
    const message = "this machine is a worker, and a login needs a manager";
    throw new NodeError("needs-manager", message, { hint: managerHint(view) });
  }
  const code = bearerToken(request) ?? "";
  // Another manager may have made the link a moment ago.
  if (findLink(code, view) === undefined) await view.reachesStore(signal);
  const link = findLink(code, view) ?? refuseLink();

  const login = loginOf(link.value, Date.now(), deviceName(request.headers["user-agent"]));
  const { id, token, hash } = makeToken(login.project, login.login);
  const record = { ...login, hash };
  const { succeeded, revision } = await store.txn({
    compare: [unchanged(keys.token(link.id), link.modRevision)],
    success: [deleteOp(keys.token(link.id)), ...writesFor(id, record, options, link.id)],
  });
  if (!succeeded) refuseLink();
  await view.reaches(revision);
  return { ...tokenInfo(id, record), token };
}

/** Returns the writes that add a record, and that delete the invalid ones and those that it displaces. */
function writesFor(
  id: string,
  record: TokenRecord,
  { store, keys, view }: LoginOptions,
  alreadyDeleted?: string,
): RequestOp[] {
  const invalid = [...view.tokens].filter(([, { value }]) => !isValid(value, view));
  const obsolete = new Set([...displacedBy(record, view.tokens), ...invalid.map(([old]) => old)]);
  const deleted = [...obsolete]
    .filter((old) => old !== alreadyDeleted)
    .slice(0, deletionsMax(store));
  return [
    putOp(keys.token(id), encodeRecord("token", record)),
    ...deleted.map((old) => deleteOp(keys.token(old))),
  ];
}

function refuseLink(): never {
  throw new NodeError("unauthenticated", "the link was used already, has expired or was revoked", {
    hint: "run flotilla dashboard for a new one",
  });
}
