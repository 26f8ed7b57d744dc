import { type Client, createClient } from "@flotilla/client";
import { startStore } from "@flotilla/kv";
import { describe, expect, it, onTestFinished } from "vitest";
import { serve } from "../../../test/support/serve.js";
import { Authenticator } from "../../api/auth/authenticator.js";
import { findLink, findToken, isValid, makeToken } from "../../api/auth/tokens.js";
import { dashboardRoutes } from "../../api/dashboard-routes.js";
import { Router } from "../../api/router.js";
import { tokenRoutes } from "../../api/token-routes.js";
import { registryKeys } from "../../state/keys.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { Registry } from "../../state/writes/registry.js";
import { dashboardInfo } from "./address.js";
import { loginRoutes } from "./login-routes.js";
import { linkOf, loginOf } from "./logins.js";
import { DASHBOARD_KINDS } from "./records.js";

const DAY_MS = 86_400_000;

/** Starts two managers' APIs on one store. */
async function startManagers() {
  const keys = registryKeys("/flotilla/", DASHBOARD_KINDS);
  const started = await startStore();
  onTestFinished(() => started.stop());
  const store = started.local;
  const [views, urls] = [[], []];
  let admin: Client | undefined;
  for (const machineId of ["m1", "m2"]) {
    const view = new ClusterView({ store, keys });
    view.start();
    onTestFinished(() => view[Symbol.asyncDispose]());
    await expect.poll(() => view.listed).toBe(true);
    const registry = new Registry({ store, keys, view });
    const router = new Router().limit(async () => {});
    tokenRoutes(router, { view, registry });
    dashboardRoutes(router);
    loginRoutes(router, { store, keys, view, registry, machineId });
    views.push(view);
    urls.push((await serve(router, { authenticator: new Authenticator(view) })).url);
    admin ??= createClient({ endpoints: [(await serve(router)).url] });
  }
  const send = async (route, token, url = urls[0]) => {
    const [method, path] = route.split(" ");
    const headers = { authorization: `Bearer ${token}`, origin: url };
    const response = await fetch(`${url}/flotilla/v1${path}`, { method, headers });
    return { status: response.status, body: await response.json().catch(() => null) };
  };
  const link = async (token) => (await send("POST /login-links", token)).body;
  const logIn = async (token) => (await send("POST /logins", (await link(token)).code)).body;
  return { admin, views, urls, send, link, logIn };
}

describe("a login link", () => {
  it.each([
    { role: "read" },
    { role: "deploy" },
    { role: "admin" },
    { role: "read", project: "shop" },
    { role: "deploy", project: "shop" },
  ])("gives the rights of its maker %j, until the user logs out", async (rights) => {
    const { admin, send, logIn } = await startManagers();
    const maker = await admin.createToken({ name: "ann", ...rights });
    const login = await logIn(maker.token);
    const name = 'dashboard login of token "ann"';
    expect((await send("GET /whoami", login.token)).body).toEqual({ name, ...rights });
    expect((await admin.tokens())[1]).toMatchObject({ id: login.id, name, login: "session" });
    expect((await send("POST /login-links", login.token)).status).toBe(403);

    expect((await send("DELETE /logins/current", maker.token)).status).toBe(404);
    expect((await send("DELETE /logins/current", login.token)).status).toBe(204);
    expect((await send("GET /whoami", login.token)).status).toBe(401);
    expect((await send("GET /whoami", maker.token)).status).toBe(200);
  });

  it("names the login after its device, and sets no cookie under a shared host name", async () => {
    const { admin, urls } = await startManagers();
    const { code } = await admin.dashboard.createLink();
    const response = await fetch(`${urls[0]}/flotilla/v1/logins`, {
      method: "POST",
      headers: {
        authorization: `Bearer ${code}`,
        origin: urls[0],
        "user-agent": "Mozilla/5.0 (iPhone) AppleWebKit/605.1.15 Version/18.1 Safari/604.1",
      },
    });
    expect((await response.json()).name).toMatch(/^dashboard login of .* \(Safari on iPhone\)$/);
    expect(response.headers.get("set-cookie")).toBeNull();
  });

  it.each(["read", "deploy", "admin"])(
    "gives a login with the role %s back from its cookie, which authorizes nothing",
    async (role) => {
      const { admin, urls, link, logIn } = await startManagers();
      const maker = await admin.createToken({ name: "ann", role });
      const login = await logIn(maker.token);
      const get = (path, token, site = "same-origin") =>
        fetch(`${urls[0]}/flotilla/v1/${path}`, {
          headers: { cookie: `a=b; __Secure-flotilla-login=${token}`, "sec-fetch-site": site },
        });
      const recall = async (token, site) => (await get("logins/current", token, site)).json();

      expect(await recall(login.token)).toEqual({ token: login.token });
      expect((await get("whoami", login.token)).status).toBe(401);
      for (const site of ["same-site", "cross-site", "none"]) {
        expect(await recall(login.token, site)).toEqual({});
      }
      for (const other of [maker.token, (await link(maker.token)).code, "nonsense"]) {
        expect(await recall(other)).toEqual({});
      }
      await admin.revokeToken(login.id);
      expect(await recall(login.token)).toEqual({});
    },
  );

  it("works once among concurrent uses on several managers, and is no token", async () => {
    const { admin, urls, send } = await startManagers();
    const { code } = await admin.dashboard.createLink();
    expect((await send("GET /whoami", code)).status).toBe(401);
    const uses = [...urls, ...urls, ...urls].map((url) => send("POST /logins", code, url));
    const answers = await Promise.all(uses);
    expect(answers.map(({ status }) => status).sort()).toEqual([200, 401, 401, 401, 401, 401]);
    const { token } = answers.find(({ status }) => status === 200).body;
    for (const other of [token, code, "nonsense"]) {
      expect((await send("POST /logins", other)).status).toBe(401);
    }
  });

  it("ends with its maker, as its logins do", async () => {
    const { admin, views, send, link, logIn } = await startManagers();
    const maker = await admin.createToken({ name: "ann", role: "deploy", ttlMs: DAY_MS });
    const login = await logIn(maker.token);
    const { code, expiresAt } = await link(maker.token);
    expect(login.expiresAt).toBe(maker.expiresAt);
    expect(expiresAt).toBeLessThanOrEqual(Date.now() + 600_000);
    expect(findLink(code, views[0], expiresAt - 1)).toBeDefined();
    expect(findLink(code, views[0], expiresAt)).toBeUndefined();

    await admin.revokeToken(maker.id);
    expect((await send("GET /whoami", login.token)).status).toBe(401);
    expect((await send("POST /logins", code)).status).toBe(401);
    expect(await admin.tokens()).toEqual([]);
  });

  it("displaces only its own maker's oldest links, and no login", async () => {
    const { admin, link, logIn } = await startManagers();
    const { token } = await admin.createToken({ name: "ann", role: "read" });
    const kept = [await admin.dashboard.createLink(), await logIn(token)];
    for (let count = 0; count < 7; count++) await link(token);
    const ids = (await admin.tokens()).map(({ id }) => id);
    expect(ids).toHaveLength(1 + kept.length + 5);
    expect(ids).toEqual(expect.arrayContaining(kept.map(({ id }) => id)));
  });
});

it("ends the login of a certificate with that certificate", () => {
  const certificate = { name: "laptop", keyFingerprint: "ab", generation: 1 };
  const credential = { certificate, expiresAt: 5 * DAY_MS };
  const link = linkOf({ kind: "user", role: "admin", name: "laptop", credential }, new Map(), 0);
  const login = loginOf(link, 1);
  const viewWith = (client) => ({
    records: { client: new Map([["ab", { value: client }]]), authority: new Map() },
  });
  expect(isValid(login, viewWith({}), DAY_MS)).toBe(true);
  expect(isValid(login, viewWith({}), 5 * DAY_MS)).toBe(false);
  expect(isValid(login, viewWith({ revoked: true }), DAY_MS)).toBe(false);
});

it.each(["link", "session"])("makes a %s invalid for a daemon that knows no logins", (stage) => {
  const { id, token, hash } = makeToken(undefined, { stage, maker: { name: "ann" } });
  const tokens = new Map([[id, { value: { name: "login", role: "admin", hash } }]]);
  expect(findToken(token, { tokens })).toBeUndefined();
});

it.each([
  ["https://10.0.0.1:49153", "https://10.0.0.1:49153/ui/"],
  ["https://[fd00::1]:49153", "https://[fd00::1]:49153/ui/"],
  ["http://10.0.0.1:49153", undefined],
  ["https://127.0.0.2:49153", undefined],
  ["https://[::1]:49153", undefined],
])("offers other devices the API at %s as %s", (api, url) => {
  const machines = new Map([["m1", { value: { api } }]]);
  const view = { units: new Map(), records: { dashboardProxy: new Map() }, machines };
  expect(dashboardInfo(view, "m1").url).toBe(url);
});
