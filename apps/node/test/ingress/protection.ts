import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { readPart } from "../../src/features/ingress/logs/routes.js";
import { authService, basic, type startCaddy } from "./caddy.js";

const AUTH = "forward-auth=sso.service:1/check auth-headers=remote-user,Remote-Groups";

/** The tests of protection that every version of Caddy must pass. */
export function protectionTests(started: () => Awaited<ReturnType<typeof startCaddy>>): void {
  it("asks for a password, and refuses everyone without the secret", async () => {
    const { serve, get, status } = started();
    await serve(["a.test basic-auth=users", "b.test basic-auth=missing", "*.test"]);
    expect(await get("a.test")).toMatchObject({
      status: 401,
      headers: { "www-authenticate": 'Basic realm="a.test"' },
    });
    expect(await status("A.TEST:80/", { headers: basic("ann:wrong") })).toBe(401);
    expect(await status("a.test", { headers: basic("ann:secret") })).toBe(200);
    expect(await status("b.test", { headers: basic("ann:secret") })).toBe(503);
    expect(await status("a.test./")).not.toBe(200);
  });

  it("allows only the listed addresses, whatever the client claims", async () => {
    const { serve, status } = started();
    await serve(["a.test allow=127.0.0.8/29,::1"]);
    const headers = { "x-forwarded-for": "127.0.0.9", "x-real-ip": "127.0.0.9" };
    expect(await status("a.test", { from: "127.0.0.9" })).toBe(200);
    expect(await status("a.test", { from: "127.0.0.2", headers })).toBe(403);
  });

  it("refuses a client whose address a trusted proxy gives in an unreadable form", async () => {
    const { serve, status } = started();
    const settings = { trustedProxies: ["127.0.0.8/29"] };
    await serve(["a.test allow=127.0.0.0/8,10.0.0.0/8,2001:db8:1::/48", "b.test"], { settings });
    const from = (chain: string) => ({ from: "127.0.0.9", headers: { "x-forwarded-for": chain } });
    const expected = {
      "[2001:db8:2::5]:50000": 403,
      "[2001:db8:1::5]:50000": 200,
      "10.0.0.1, [2001:db8:2::5]:50000": 403,
      "10.0.0.1, [2001:db8:2::5]": 403,
      unknown: 403,
      "10.0.0.1, unknown": 403,
      "10.0.0.1, 10.0.0.256": 403,
      "10.0.0.1, unknown, 127.0.0.10": 403,
      "unknown, 127.0.0.9": 403,
      [`192.0.2.1${", 127.0.0.10".repeat(8)}`]: 403,
      "unknown, 10.0.0.1:80, 127.0.0.10": 200,
      "127.0.0.10": 200,
    };
    const statuses = {};
    for (const chain of Object.keys(expected))
      statuses[chain] = await status("a.test", from(chain));
    expect(statuses).toEqual(expected);
    expect(await status("b.test", from("unknown"))).toBe(200);
  });

  it("asks the authentication service on a new connection each time", async () => {
    const { serve, status, backend } = started();
    const asked = [];
    await serve([`a.test ${AUTH}`], { auth: [await backend(authService(asked))] });
    await status("a.test");
    expect(asked).toMatchObject([{ headers: { connection: "close" } }]);
  });

  it("sets its own limit for request headers", async () => {
    const config = await started().serve(["a.test"]);
    expect(config.apps.http.servers.http.max_header_bytes).toBe(2 ** 20);
  });

  it("adds no slash to the redirect of a stripped path", async () => {
    const { serve, get } = started();
    await serve(["a.test/old strip=yes redirect=https://b.test/new"]);
    for (const rest of ["", "?a=b", "/", "/x?y"]) {
      expect((await get(`a.test/old${rest}`)).headers.location).toBe(`https://b.test/new${rest}`);
    }
  });

  it("lets no path change the host name of a redirect", async () => {
    const { serve, get } = started();
    await serve(["a.test/old strip=yes redirect=https://b.test"]);
    const { headers } = await get("a.test/old%2F@c.test");
    expect(new URL(headers.location).host).toBe("b.test");
  });

  it("lets no client remove a header of the authentication service", async () => {
    const { serve, get, backend } = started();
    await serve([`a.test ${AUTH}`], { auth: [await backend(authService())] });
    const headers = { cookie: "session=ann", connection: "close, Remote-User,remote-user" };
    expect((await get("a.test", { headers })).seen.headers["remote-user"]).toBe("ann");
  });

  it("shows a project no request that another one served before it", async () => {
    const { serve, get, home, table } = started();
    const paths = async (routes?: string[]) => {
      const options = { routes: { table }, directory: () => home, machineId: "m" };
      const { requests } = await readPart(options, { lines: 100, host: "*.log.test", routes });
      return requests.map(({ path }) => path).sort();
    };
    await serve(["*.log.test", "a.log.test", "b.log.test/api"], {
      projects: ["preview", "shop", "shop"],
    });
    for (const address of ["a.log.test:80/order", "b.log.test/api/key", "c.log.test/own"]) {
      await get(address);
    }
    await waitFor("the log", async () => (await paths()).length === 3);
    expect(await paths(["a.log.test", "b.log.test/api"])).toEqual(["/api/key", "/order"]);
    await serve(["*.log.test"], { projects: ["preview"] });
    expect(await paths(["*.log.test"])).toEqual(["/own"]);
    expect(await paths()).toHaveLength(3);
  });

  it("asks the authentication service, and passes on only its headers", async () => {
    const { serve, get, backend } = started();
    const asked = [];
    await serve([`a.test/app strip=yes ${AUTH}`, "a.test"], {
      auth: [await backend(authService(asked))],
    });
    const spellings = { remote_user: "root", "remote.user": "root" };
    const claims = { "remote-user": "root", "remote-groups": "admins", ...spellings };
    const refused = await get("a.test/app", { headers: claims });
    expect(refused).toMatchObject({ status: 401, headers: { "x-login": "here" } });

    const forged = { "x-forwarded-uri": "/", "x-forwarded-host": "b", "x-original-url": "/" };
    const headers = { ...claims, ...forged, cookie: "session={env.HIDDEN}" };
    const { seen } = await get("a.test/app/x?y=z", { headers, body: "order=1" });
    expect(seen).toMatchObject({ url: "/x?y=z", body: "order=1" });
    const identity = (all) => Object.entries(all).filter(([name]) => name.startsWith("remote"));
    expect(identity(seen.headers)).toEqual([["remote-user", "{env.HIDDEN}"]]);
    expect(asked[1]).toMatchObject({
      url: "/check",
      method: "GET",
      headers: {
        "x-forwarded-method": "POST",
        "x-forwarded-uri": "/app/x?y=z",
        "x-forwarded-host": "a.test",
        "x-forwarded-proto": "http",
        "x-real-ip": "127.0.0.1",
      },
    });
    expect(asked[1].headers["x-original-url"]).toBeUndefined();
    expect(identity((await get("a.test/open", { headers })).seen.headers)).toEqual([]);
  });

  it("discards a client's identity on each route of a name that a wildcard serves in part", async () => {
    const { serve, get, backend } = started();
    const [first, second] = [
      ["*.a.test", `x.a.test/admin ${AUTH}`],
      [`*.b.test ${AUTH}`, "x.b.test/open", "own.b.test"],
    ];
    await serve([...first, ...second], { auth: [await backend(authService())] });
    const headers = { "remote-user": "root" };
    const user = async (address) => (await get(address, { headers })).seen.headers["remote-user"];
    expect([await user("x.a.test"), await user("x.b.test/open")]).toEqual([undefined, undefined]);
    // No route of these names asks the service.
    expect([await user("y.a.test"), await user("own.b.test")]).toEqual(["root", "root"]);
  });

  it("refuses everyone while the authentication service is down", async () => {
    const { serve, status, backend } = started();
    const headers = { cookie: "session=ann" };
    await serve([`a.test ${AUTH}`], { auth: [] });
    expect(await status("a.test", { headers })).toBe(503);
    const service = authService();
    const auth = [await backend(service)];
    await serve([`a.test ${AUTH}`], { auth, backends: [] });
    expect(await status("a.test", { headers })).toBe(503);
    await serve([`a.test ${AUTH}`], { auth });
    expect(await status("a.test", { headers })).toBe(200);
    service.close();
    expect(await status("a.test", { headers })).toBe(502);
  });

  it("lets no other spelling of a path get past a protected prefix", async () => {
    const { serve, status } = started();
    const lines = ["a.test", "a.test/Admin/keys allow=::1", "b.test allow=::1", "b.test/open"];
    const siblings = ["s.test/open", "s.test/admin allow=::1"];
    await serve([...lines, ...siblings, "*.w.test", "c.w.test/admin allow=::1"]);
    const paths = String.raw`/admin/keys /ADMIN/Keys/x //admin//keys /./admin/keys /x/../admin/keys
      /%61dmin/keys /admin%2fkeys /%2561dmin/keys /admin%252Fkeys /admin/keys/../../x /admin/keys/%2e%2e/..
      /x/..;/admin/keys /x/%252e%252e/admin/keys /admin;x/keys /admin/keys;x /;x/admin/keys /admin\keys
      /admin./keys /admin/keys. /admin/keys%20/x /admin/keys%00 /admin/keys%3Fx /admin/key%C5%BF
      /admin/%E2%84%AAeys /x\..\admin\keys`.split(/\s+/);
    const others =
      "/x/../open /open/../x /open/..;/x /OPEN //open /open%2fx /open. /open/%252e%252e/x";
    const addresses = [
      ...paths.map((path) => `a.test${path}`),
      ...others.split(" ").map((path) => `b.test${path}`),
      ...["c.w.test/admin;x", "c.w.test/admin/../x"],
      ...["s.test/admin/../open", "s.test/open/..;/admin"],
    ];
    const passed = [];
    for (const address of addresses) {
      if (![400, 403].includes(await status(address))) passed.push(address);
    }
    expect(passed).toEqual([]);

    const usual =
      "/admin /admin/keysmith /x/admin/keys /a%2Fb//c;d /.well-known/a..b /?x=/../admin/keys";
    const open = ["b.test/open", "b.test/open/a%20b?c", "b.test/open?c", "d.w.test/admin;x"];
    for (const address of [...usual.split(" ").map((path) => `a.test${path}`), ...open]) {
      expect(await status(address), address).toBe(200);
    }
  });
}
