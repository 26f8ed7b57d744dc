import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { waitFor } from "@flotilla/test-support";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { installedBuilds } from "../../../../scripts/tested-programs.mjs";
import { authFolder, routeFolder } from "../../src/features/ingress/proxy/backend-files.js";
import { RequestGates } from "../../src/features/ingress/proxy/request-gates.js";
import { authService, startCaddy } from "./caddy.js";

const WAITING_MAX = 8;
const SMALL = "order=1";
const LARGE = "x".repeat(3_000_000);
const SSO = "forward-auth=sso.service:1/check";
const headers = { cookie: "session=ann" };

describe.each(installedBuilds("caddy"))("at a gate, Caddy $version", ({ path }) => {
  let caddy: Awaited<ReturnType<typeof startCaddy>>;
  let gates: RequestGates;
  let auth: string[];

  beforeAll(async () => {
    caddy = await startCaddy(path);
    gates = new RequestGates(caddy.gates, WAITING_MAX);
    auth = [await caddy.backend(authService())];
  });
  afterEach(() => gates.releaseAll());
  afterAll(() => caddy?.[Symbol.asyncDispose]());

  const firstRule = () => caddy.table().routes[0].rule;

  async function replaceBackend(lines: string[], options = {}): Promise<void> {
    await caddy.serve(lines, { backends: [], auth, ...options });
    await gates.add(new Set([routeFolder(firstRule())]));
  }

  /** The kernel lists the gate's path for its listener, and for each connection. */
  function untilWaiting(count: number) {
    const sockets = () => readFileSync("/proc/net/unix", "utf8").split(caddy.gates).length - 1;
    return waitFor(`${count} waiting requests`, () => sockets() === count + 1);
  }

  it.each(["strip=yes", "strip=yes affinity=yes", `strip=yes ${SSO}`])(
    "keeps whole requests across a reload, with %s",
    async (options) => {
      const line = `a.test/app ${options}`;
      await replaceBackend([line]);
      const bodies = [undefined, SMALL, LARGE];
      const answers = bodies.map((body) => caddy.get("a.test/app/x?y=1", { body, headers }));
      await untilWaiting(3);

      await caddy.serve([line, "b.test"], { auth });
      gates.releaseAll();
      const seen = (await Promise.all(answers)).map((answer) => answer.seen);
      expect(seen).toMatchObject(
        ["GET", "POST", "POST"].map((method) => ({ method, url: "/x?y=1", headers })),
      );
      expect(seen.map(({ body }) => body.length)).toEqual([0, SMALL.length, LARGE.length]);
    },
  );

  it("waits for an authentication service, and then asks it", async () => {
    await caddy.serve([`a.test ${SSO}`]);
    await gates.add(new Set([authFolder(firstRule().forwardAuth)]));
    const known = caddy.get("a.test", { body: SMALL, headers });
    const anonymous = caddy.status("a.test");
    await untilWaiting(2);

    await caddy.serve([`a.test ${SSO}`], { auth });
    gates.releaseAll();
    expect((await known).seen.body).toBe(SMALL);
    expect(await anonymous).toBe(401);
  });

  it("sends a POST once, although the new backend drops it", async () => {
    let received = 0;
    const dropping = createServer(({ socket }) => {
      received++;
      socket.destroy();
    });
    await replaceBackend(["a.test"]);
    const status = caddy.status("a.test", { body: SMALL });
    await untilWaiting(1);

    await caddy.serve(["a.test"], { backends: [await caddy.backend(dropping)] });
    gates.releaseAll();
    expect([await status, received]).toEqual([502, 1]);
  });

  it("refuses requests beyond the limit, those of other routes, and all if no backend comes", async () => {
    await replaceBackend(["a.test", "b.test"]);
    const waiting = Array.from({ length: WAITING_MAX }, () => caddy.status("a.test"));
    await untilWaiting(WAITING_MAX);
    expect(await caddy.status("a.test")).toBe(503);
    expect(await caddy.status("b.test")).toBe(503);

    gates.releaseAll();
    expect(new Set(await Promise.all(waiting))).toEqual(new Set([503]));
  });

  it("ends the wait by itself", async () => {
    await replaceBackend(["a.test"], { waitMs: 100 });
    expect(await caddy.status("a.test")).toBe(503);
  });
});
