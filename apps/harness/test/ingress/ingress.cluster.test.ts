import { once } from "node:events";
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { INGRESS_UNIT } from "@flotilla/client/internal";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { freePorts, waitFor } from "../../src/index.js";
import { type Machine, Site } from "../membership/machines.js";
import { containing, filesBelow } from "../secrets/support.js";
import { canRunIngress, type Pebble, selfSigned, startPebble } from "./pebble.js";
import { type Listener, request, served, underLoad, upgrade } from "./requests.js";

const SHOP = "https://shop.example.com";

// The cases build on each other: a manager and a worker serve two instances of one template.
describe.runIf(canRunIngress)("ingress", () => {
  let site: Site;
  let manager: Machine;
  let worker: Machine;
  let proxies: Listener[];
  let pebble: Pebble;
  let ports: number[];
  /** Trusts pebble's certificates. */
  let trusted: { ca: string };

  const unreadyFile = (port) => join(site.root, `unready-${port}`);
  const backend = (port, version, ...rules: string[]) => `[Service]
ExecStart=${process.execPath} ${import.meta.dirname}/backend.mjs ${port} ${version} ${unreadyFile(port)}
[X-Health]
ReadyHTTP=${port}/ready
Interval=200ms
Timeout=20s
[X-Flotilla]
${rules.map((rule) => `Ingress=${rule.replace("PORT", port)}`).join("\n")}
`;
  const web = (version) => backend("%i", version, "shop.example.com PORT");
  const start = (name, content) => manager.api.put(name, { content, desired: "launched" });
  const routeOf = async (host) =>
    (await manager.api.ingress.info()).routes.find((route) => route.host === host);
  const finding = (code, where?) =>
    waitFor(`the finding ${code}`, async () => {
      const { findings } = await manager.api.doctor();
      return findings.find((one) => one.code === code && one.where === (where ?? one.where));
    });
  const portsBehind = async (proxy) => {
    const seen = new Set();
    for (let i = 0; i < 30; i++) seen.add((await request(proxy, SHOP, trusted)).echo?.port);
    return [...seen].sort();
  };

  beforeAll(async () => {
    site = new Site();
    const [http, https, ...more] = await freePorts(5);
    ports = more;
    proxies = ["127.0.0.2", "127.0.0.3"].map((ip) => ({ ip, http, https }));
    const listen = ({ ip }) => [`--ingress-http=${ip}:${http}`, `--ingress-https=${ip}:${https}`];
    // Challenges go to the worker, which never orders a certificate itself.
    pebble = await startPebble({ root: site.root, resolveTo: proxies[1].ip, httpPort: http });
    [manager, worker] = [await site.local("manager"), await site.local("worker")];
    await manager.init(...listen(proxies[0]));
    const { token } = await manager.api.membership.createJoinToken({ role: "worker" });
    await worker.join(token, ...listen(proxies[1]));
    trusted = { ca: readFileSync(pebble.rootFile, "utf8") };
  });

  afterAll(async () => {
    await pebble?.[Symbol.asyncDispose]();
    await site?.[Symbol.asyncDispose]();
  });

  it("starts Caddy for the first host name, and reports a port that is taken", async () => {
    expect(await manager.api.units()).toEqual([]);
    const other = createServer().listen(proxies[1].http, proxies[1].ip);
    await once(other, "listening");
    await manager.api.put("web@.service", { content: web("v1"), desired: "inactive" });
    for (const port of ports.slice(0, 2)) await start(`web@${port}.service`, web("v1"));
    expect((await finding("ingress-port-taken", "worker")).what).toContain(proxies[1].ip);
    other.close();
    await manager.api.restart(INGRESS_UNIT);

    // Without an ACME directory, the certificate is from the ingress CA.
    await finding("ingress-no-acme", "shop.example.com");
    await waitFor("the CA", async () => (await manager.api.ingress.info()).internalCa);
    const ca = await manager.ok("ingress", "ca");
    for (const proxy of proxies) await served(proxy, SHOP, { ca });
  });

  it("runs Caddy without privileges, with its admin endpoint in a private directory", async () => {
    const pid = (await manager.pidsOf(INGRESS_UNIT, 2))[worker.id];
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    expect(status).toMatch(/^Uid:\t[1-9]/m);
    expect(status).toMatch(/^CapEff:\t0+400$/m);
    // The kernel kills workloads first, which have a higher score.
    const score = (of) => Number(readFileSync(`/proc/${of}/oom_score_adj`, "utf8"));
    expect(score(pid)).toBeLessThanOrEqual(score("self"));
    const home = `/run/flotilla-caddy-${worker.id}`;
    expect(statSync(home).mode & 0o777).toBe(0o700);
    expect(statSync(`${home}/admin.sock`).isSocket()).toBe(true);
  });

  it("reports a failing order, and orders one certificate for all machines once it is fixed", async () => {
    await manager.ok("ingress", "acme", "--directory", pebble.directory);
    const { what } = await finding("ingress-certificate-failing", "shop.example.com");
    expect(what).toMatch(/ACME order failed.*self.signed/);

    await manager.ok(...pebble.acmeArguments);
    const answers = await Promise.all(proxies.map((proxy) => served(proxy, SHOP, trusted)));
    expect(answers[0].serial).toBe(answers[1].serial);
    expect(pebble.issued()).toBe(1);
    await waitFor("both backends", async () => (await portsBehind(proxies[0])).length === 2);
    expect(await manager.ok("ingress", "ls")).toMatch(
      /shop\.example\.com\s+\/\s+web@\.service\s+2\/2\s+127\.0\.0\.1:\d+, .*valid \(acme, until /,
    );
  });

  it("answers a challenge over HTTPS too, to which another proxy may redirect the CA", async () => {
    const path = "shop.example.com/.well-known/acme-challenge/token";
    const { text } = await request(proxies[0], `http://${path}`);
    expect(text).toMatch(/^token\.[\w-]{43}$/);
    expect((await request(proxies[0], `https://${path}`, trusted)).text).toBe(text);
  });

  it("redirects HTTP, and gives backends the client's own address", async () => {
    const redirect = await request(proxies[0], "http://shop.example.com/a?b=c");
    expect(redirect.status).toBe(308);
    expect(redirect.headers.location).toBe(`${SHOP}:${proxies[0].https}/a?b=c`);
    expect((await request(proxies[0], "http://other.example.com/")).status).toBe(404);

    const claimed = "192.0.2.1";
    const headers = { "x-forwarded-for": claimed, "x-real-ip": claimed, forwarded: claimed };
    const options = { ...trusted, headers, localAddress: "127.0.0.9" };
    const { echo, text } = await request(proxies[1], SHOP, options);
    expect(text).not.toContain(claimed);
    expect(echo.headers).toMatchObject({
      host: "shop.example.com",
      "x-forwarded-for": "127.0.0.9",
      "x-forwarded-proto": "https",
    });
  });

  it("stores valid ACME settings only", async () => {
    const refused = await manager.flotilla("ingress", "acme", "--directory", "http://127.0.0.1/");
    expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining("https://")]);
    await expect(manager.api.ingress.setAcme({ email: "nobody" })).rejects.toThrow("e-mail");
    await expect(manager.api.ingress.setAcme({ ca: "text" })).rejects.toThrow("no PEM certificate");
    expect((await manager.api.ingress.info()).acme.directory).toBe(pebble.directory);
  });

  it("refuses a second unit with the same host and path", async () => {
    await expect(start("other.service", backend(1, "", "Shop.example.com 1"))).rejects.toThrow(
      "other.service: Ingress= shop.example.com is already served by web@.service",
    );
    await expect(start("other.service", backend(1, "", "a.test 1 cert=none"))).rejects.toThrow(
      "secret none does not exist",
    );
  });

  it("sends no request to an instance that is not ready", async () => {
    writeFileSync(unreadyFile(ports[0]), "");
    for (const proxy of proxies) {
      await waitFor("one backend", async () => `${await portsBehind(proxy)}` === `${ports[1]}`);
    }
    writeFileSync(unreadyFile(ports[1]), "");
    await waitFor("503", async () => (await request(proxies[0], SHOP, trusted)).status === 503);
    await finding("ingress-no-backend", "web@.service");
    for (const port of ports.slice(0, 2)) rmSync(unreadyFile(port));
    for (const proxy of proxies) {
      await waitFor("both backends", async () => (await portsBehind(proxy)).length === 2);
    }
  });

  it("serves paths, plain HTTP, wildcards and supplied certificates", async () => {
    const own = await selfSigned(site.root, "DNS:own.example.com");
    await manager.api.secrets.set(
      "secret",
      "own",
      `${own.key}${own.cert}`.replaceAll("\n", "\r\n"),
    );
    const rules = [
      "shop.example.com/api PORT strip=yes",
      "plain.test PORT tls=off",
      "*.apps.test PORT",
      "own.example.com PORT cert=own",
      "private.internal PORT tls=acme",
    ];
    await start("api.service", backend(ports[2], "api", ...rules));
    const [, proxy] = proxies;
    await served(proxy, "https://own.example.com", { ca: own.cert });
    await served(proxy, "https://a.apps.test", {
      ca: (await manager.api.ingress.info()).internalCa,
    });
    for (const each of proxies) await served(each, "https://private.internal", trusted);
    expect((await served(proxy, "http://plain.test/x")).echo.url).toBe("/x");
    expect((await served(proxy, `${SHOP}/api/a?b`, trusted)).echo).toMatchObject({
      version: "api",
      url: "/a?b",
    });
    expect((await served(proxy, `${SHOP}/apiary`, trusted)).echo.version).toBe("v1");

    // A wrong certificate is reported, and the previous one stays.
    const wrong = await selfSigned(site.root, "DNS:wrong.example.com");
    await manager.api.secrets.set("secret", "own", wrong.cert + wrong.key);
    const { what } = await finding("ingress-certificate-failing", "own.example.com");
    expect(what).toContain("not valid for own.example.com");
    await served(proxy, "https://own.example.com", { ca: own.cert });
    const next = await selfSigned(site.root, "DNS:own.example.com");
    await manager.api.secrets.set("secret", "own", next.cert + next.key);
    for (const each of proxies) await served(each, "https://own.example.com", { ca: next.cert });
    expect((await routeOf("own.example.com")).certificate.state).toBe("valid");

    const stored = [manager.data, worker.data, `/run/flotilla-caddy-${worker.id}`];
    const files = stored.flatMap((directory) => [...filesBelow(directory)]);
    expect(containing(files, [next.key.split("\n")[1]])).toEqual([]);
    expect(containing(files, [next.cert.split("\n")[1]])).not.toEqual([]);
  });

  it("loses no request and no WebSocket in a rolling update and a restart of flotillad", async () => {
    using first = await upgrade(proxies[0], `${SHOP}/api`, trusted);
    using second = await upgrade(proxies[1], `${SHOP}/api`, trusted);
    const caddies = await manager.pidsOf(INGRESS_UNIT, 2);
    const failures = await underLoad(proxies, SHOP, trusted, async () => {
      await manager.api.putRollout("web@.service", { content: web("v2"), healthyMs: 100 });
      await waitFor("the rollout", async () => {
        return (await manager.api.rollout("web@.service")).phase === "done";
      });
      for (const machine of [manager, worker]) {
        process.kill(machine.daemon.pid, "SIGUSR2");
        await machine.daemon.exited;
        machine.start();
        await machine.printed(/node is up/);
      }
      await manager.api.restart(`web@${ports[0]}.service`);
    });
    expect(failures).toEqual([]);
    expect((await request(proxies[1], SHOP, trusted)).echo.version).toBe("v2");
    expect([await first.echo("one"), await second.echo("two")]).toEqual(["one", "two"]);
    expect(await manager.pidsOf(INGRESS_UNIT, 2)).toEqual(caddies);
    expect(pebble.issued()).toBe(2);
  });

  it("retries a request with a body if a backend refuses the connection", async () => {
    // This unit counts as healthy, but nothing listens on its port.
    const rules = "Ingress=both.test %i tls=off";
    const [closed] = await freePorts(1);
    for (const port of [closed, ports[2]]) {
      await start(
        `both@${port}.service`,
        `[Service]\nExecStart=/bin/sleep 1000\n[X-Flotilla]\n${rules}\n`,
      );
    }
    await waitFor("both backends", async () => {
      return (await routeOf("both.test")).backends.filter(({ healthy }) => healthy).length === 2;
    });
    await served(proxies[0], "http://both.test");
    for (const body of ["one", "two", "three", "four"]) {
      expect((await request(proxies[0], "http://both.test", { body })).echo?.body).toBe(body);
    }
  });

  it("configures a Caddy that has crashed", async () => {
    const pid = (await manager.pidsOf(INGRESS_UNIT, 2))[worker.id];
    process.kill(pid, "SIGKILL");
    await waitFor("its exit", () => !existsSync(`/proc/${pid}`));
    await served(proxies[1], SHOP, trusted);
  });

  it("removes Caddy and its files with the last host name", async () => {
    for (const { name } of await manager.api.units()) {
      if (name !== INGRESS_UNIT) await manager.api.destroy(name);
    }
    await waitFor("no unit", async () => (await manager.api.states()).length === 0);
    expect(await manager.api.units()).toEqual([]);
    for (const name of ["ingress", "caddy"]) {
      await waitFor("no files", () => !existsSync(`/run/flotilla-${name}-${worker.id}`));
    }
  });
});
