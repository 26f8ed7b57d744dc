import { once } from "node:events";
import { rmSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { freePorts } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { installedBuilds } from "../../../../scripts/tested-programs.mjs";
import { routeFolder } from "../../src/features/ingress/proxy/backend-files.js";
import { authService, basic, startCaddy } from "./caddy.js";

describe.each(installedBuilds("caddy"))("Caddy $version", ({ path }) => {
  let caddy: Awaited<ReturnType<typeof startCaddy>>;

  beforeAll(async () => {
    caddy = await startCaddy(path);
  });
  afterAll(() => caddy?.[Symbol.asyncDispose]());

  /** Starts a backend that closes the connections of its first requests without an answer. */
  async function dying(failures: number) {
    const methods = [];
    const server = createServer((request, response) => {
      if (methods.push(request.method) <= failures) request.socket.destroy();
      else response.end();
    });
    return { address: await caddy.backend(server), methods };
  }

  it.each(["a.test", "a.test affinity=yes", "a.test forward-auth=sso.service:1/check"])(
    "sends a GET that kills its backend three times, and a POST once: %s",
    async (line) => {
      const { address, methods } = await dying(Infinity);
      await caddy.serve([line], {
        backends: [address],
        auth: [await caddy.backend(authService())],
      });
      const headers = { cookie: "session=ann" };
      expect(await caddy.status("a.test", { headers })).toBe(502);
      expect(await caddy.status("a.test", { headers, body: "order=1" })).toBe(502);
      expect(methods).toEqual(["GET", "GET", "GET", "POST"]);
    },
  );

  it("finds a route's only backend without its buckets", async () => {
    await caddy.serve(["single.test"]);
    const [{ rule }] = caddy.table().routes;
    rmSync(join(caddy.home, "backends", routeFolder(rule)), { recursive: true });
    expect(await caddy.status("single.test")).toBe(200);
  });

  it.each([false, true])(
    "follows its backends without a failed request (without shortcuts: %s)",
    async (withoutShortcuts) => {
      const [a, b, c] = await Promise.all([1, 2, 3].map(() => caddy.backend()));
      await caddy.serve(["a.test"], { backends: [a], withoutShortcuts });
      const answerer = async () => `127.0.0.1:${(await caddy.get("a.test")).seen?.port}`;
      for (const backends of [[a, b], [b], [c], [a, b, c], [a]]) {
        const during = Promise.all(Array.from({ length: 20 }, answerer));
        await caddy.setBackends(backends);
        const after = await Promise.all(Array.from({ length: 20 }, answerer));
        expect([a, b, c]).toEqual(expect.arrayContaining(await during));
        expect(backends).toEqual(expect.arrayContaining(after));
      }
      await caddy.setBackends([]);
      expect(await caddy.status("a.test")).toBe(503);
    },
  );

  it("reaches an only backend at an IPv6 address", async ({ skip }) => {
    await using server = createServer((_request, response) => response.end());
    await once(server.listen(0, "::1"), "listening").catch(() => skip("needs IPv6"));
    await caddy.serve(["a.test"], { backends: [`[::1]:${server.address().port}`] });
    expect(await caddy.status("a.test")).toBe(200);
  });

  it("does not count refused connections as attempts", async () => {
    const { address, methods } = await dying(2);
    const dead = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    await caddy.serve(["a.test"], { backends: [address, ...dead] });
    expect(await caddy.status("a.test")).toBe(200);
    expect(methods).toHaveLength(3);
  });

  it.each([
    ["a.test strip=yes", "/app/admin/x"],
    ["a.test/app strip=yes", "/admin/x"],
  ])("passes the requests of a held path on as %s did", async (line, url) => {
    await caddy.serve([line], { projects: ["shop"], held: ["a.test/app/admin basic-auth=users"] });
    expect(await caddy.status("a.test/app/admin/x")).toBe(401);
    const { seen } = await caddy.get("a.test/app/admin/x", { headers: basic("ann:secret") });
    expect(seen.url).toBe(url);
  });
});
