import { createServer } from "node:http";
import { freePorts } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { installedBuilds } from "../../../../scripts/tested-programs.mjs";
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
