import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { INGRESS_UNIT } from "@flotilla/client/internal";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { freePorts, waitFor } from "../../src/index.js";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import { type Machine, Site } from "../membership/machines.js";
import { canRunIngress } from "./pebble.js";
import { type Listener, request } from "./requests.js";

/** The passwords are "secret" and "other". */
const ANN = "ann:$2y$04$rl18llXy1.eDhJZi8/QIJ.QY/HByZWjEuRuNKDVc/U6ZmsyclBG5m";
const BOB = "bob:$2y$04$FglqvzA.LH.65No9b2b1oubcnh/yU3TLUCahW3zjQA0yEhqrcVDdS";
const ADMIN = "http://shop.test/admin";

// The cases build on each other. The second worker starts with 0.7.0.
describe.runIf(canRunIngress && hasRelease)("route options in a cluster", () => {
  let site: Site;
  let manager: Machine;
  let worker: Machine;
  let older: Machine;
  let proxies: Listener[];
  let ports: number[];

  const start = (name: string, port: number, ...rules: string[]) => {
    const content = `[Service]
ExecStart=${process.execPath} ${import.meta.dirname}/backend.mjs ${port} ${name}
[X-Flotilla]
${rules.map((rule) => `Ingress=${rule.replace("PORT", `${port}`)} tls=off`).join("\n")}\n`;
    return manager.api.put(`${name}.service`, { content, desired: "launched" });
  };
  const login = (user: string) => ({ headers: { authorization: `Basic ${btoa(user)}` } });
  /** Waits until the first proxies answer with these statuses. */
  const answers = (url: string, options, ...statuses: number[]) =>
    waitFor(`${statuses} for ${url}`, async () => {
      const all = proxies.slice(0, statuses.length).map((one) => request(one, url, options));
      expect((await Promise.all(all)).map(({ status }) => status)).toEqual(statuses);
      return true;
    });
  const finding = (code: string) =>
    waitFor(code, async () =>
      (await manager.api.doctor()).findings.find((one) => one.code === code),
    );

  beforeAll(async () => {
    site = new Site();
    const [http, https, ...more] = await freePorts(6);
    ports = more;
    proxies = [2, 3, 4].map((i) => ({ ip: `127.0.0.${i}`, http, https }));
    const listen = ({ ip }) => [`--ingress-http=${ip}:${http}`, `--ingress-https=${ip}:${https}`];
    manager = await site.local("manager", ...listen(proxies[0]));
    worker = await site.local("worker", ...listen(proxies[1]));
    const { flags } = await site.local("older", ...listen(proxies[2]));
    const bin = join(await releasedBuild(), "bin");
    older = site.add("older", { bin, flags: flags.slice(1) });
    await manager.init();
    const token = async () =>
      (await manager.api.membership.createJoinToken({ role: "worker" })).token;
    await Promise.all([worker, older].map(async (machine) => machine.join(await token())));
    await start("web", ports[0], "shop.test PORT");
    await answers(ADMIN, {}, 200, 200, 200);
  }, 300_000);

  afterAll(() => site?.[Symbol.asyncDispose]());

  it("protects a path on all machines", async () => {
    const rules = ["shop.test/admin PORT basic-auth=users", "www.test redirect=http://shop.test"];
    await expect(start("admin", ports[1], ...rules)).rejects.toThrow("secret users does not exist");
    await manager.api.secrets.set("secret", "users", `${ANN}\n\n`);
    await start("admin", ports[1], ...rules);
    await answers(ADMIN, {}, 401, 401, 401);
    await answers(ADMIN, login("ann:secret"), 200, 200, 200);
    await answers("http://www.test", {}, 308, 308, 308);
    await answers("http://shop.test", {}, 200, 200, 200);
    expect(await manager.ok("ingress", "ls")).toMatch(/\/admin\s.*\sbasic-auth\n.*redirect to/s);
  });

  it("stays protected while the machine of 0.7.0 is updated", async () => {
    const seen = new Set();
    let isOver = false;
    const visits = (async () => {
      while (!isOver) seen.add((await request(proxies[2], ADMIN).catch(() => ({}))).status);
    })();
    try {
      process.kill(older.daemon.pid, "SIGUSR2");
      await older.daemon.exited;
      const upgraded = site.add("upgraded", { flags: [] });
      upgraded.start(`--data-dir=${older.data}`);
      await waitFor("the new daemon", () => older.api.machines());
      await answers(ADMIN, login("ann:secret"), 200, 200, 200);
    } finally {
      isOver = true;
      await visits;
    }
    expect([...seen].filter(Boolean).sort()).toEqual([401]);
  });

  it("follows the secret without a restart, and closes the route without a valid one", async () => {
    const pids = () =>
      Promise.all([manager.pidsOf("admin.service", 1), manager.pidsOf(INGRESS_UNIT, 3)]);
    const before = await pids();
    const file = join(site.root, "users");
    const set = (value: string) => {
      writeFileSync(file, value);
      return manager.flotilla("secret", "set", "users", file);
    };
    const refused = await set("ann:hunter2\n");
    expect(refused.code).toBe(1);
    expect(refused.stderr).toContain("line 1 has no bcrypt hash");
    expect(refused.stderr).not.toContain("hunter2");
    await answers(ADMIN, login("ann:secret"), 200, 200, 200);
    expect(await set(BOB)).toMatchObject({ code: 0, stderr: "" });
    await answers(ADMIN, login("bob:other"), 200, 200, 200);
    await answers(ADMIN, login("ann:secret"), 401, 401, 401);
    const { stderr } = await manager.flotilla("secret", "rm", "users");
    expect(stderr).toContain("refuses all requests: secret users does not exist");
    await answers(ADMIN, login("bob:other"), 503, 503, 503);
    expect((await finding("ingress-route-closed")).what).toMatch(/^shop.test\/admin refuses/);
    await manager.api.secrets.set("secret", "users", ANN);
    await answers(ADMIN, login("ann:secret"), 200, 200, 200);
    expect(await pids()).toEqual(before);
  });

  it("finds the authentication service from every machine", async () => {
    await start("app", ports[2], `app.test PORT forward-auth=sso@.service:${ports[3]}/check`);
    await answers("http://app.test", {}, 503, 503, 503);
    expect((await finding("ingress-route-closed")).what).toContain("sso@.service has no healthy");
    await start("sso@1", ports[3]);
    await answers("http://app.test", {}, 200, 200, 200);
    await manager.api.destroy("sso@1.service");
    await answers("http://app.test", {}, 503, 503, 503);
  });

  it("logs and counts the real client's requests on all machines", async () => {
    const refused = await manager.flotilla("ingress", "settings", "--proxy-protocol=on");
    expect(refused.stderr).toContain("needs trusted proxies");
    const mistyped = await manager.flotilla("ingress", "settings", "--trusted-proxies=10.0.0.300");
    expect(mistyped.stderr).toContain('--trusted-proxies: "10.0.0.300"');
    expect((await manager.flotilla("ingress", "logs", "no.test")).stderr).toContain("no route");
    await manager.ok("ingress", "settings", "--trusted-proxies=127.0.0.9");
    const options = { localAddress: "127.0.0.9", headers: { "x-forwarded-for": "192.0.2.1" } };
    for (const proxy of proxies) {
      await waitFor("the client", async () => {
        const { echo } = await request(proxy, "http://shop.test", options);
        return echo.headers["x-real-ip"] === "192.0.2.1";
      });
    }
    const metrics = async () =>
      `${await text(await worker.api.ingress.connection.open({ method: "GET", path: "/metrics" }))}`;
    await metrics();
    const { cursor } = await manager.api.ingress.logs({ lines: 0 });
    for (const proxy of proxies) await request(proxy, "http://shop.test/cart?key=hush", options);
    await request(proxies[1], "http://unknown.test");
    await waitFor("four entries", async () => {
      return (await manager.api.ingress.logs({ cursor })).requests.length === 4;
    });
    const lines = (await manager.ok("ingress", "logs", "shop.test", "-n", "3")).trim().split("\n");
    expect(lines.map((line) => line.replace(/^\S+ | \d+B [\d.]+ms$/g, ""))).toEqual(
      ["manager", "worker", "older"].map((name) => `${name} 192.0.2.1 - GET shop.test/cart 200`),
    );
    expect((await metrics()).split("\n")).toEqual(
      expect.arrayContaining([
        'flotilla_ingress_requests_total{route="shop.test",code="200"} 1',
        'flotilla_ingress_requests_total{route="",code="404"} 1',
        'flotilla_ingress_request_duration_seconds_count{route="shop.test"} 1',
      ]),
    );
  });
});
