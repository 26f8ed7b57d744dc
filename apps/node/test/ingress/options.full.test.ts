import { execFileSync, spawn } from "node:child_process";
import { createPublicKey } from "node:crypto";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import http2 from "node:http2";
import https from "node:https";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { gunzipSync } from "node:zlib";
import { freePorts, waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { installedBuilds, newestPath } from "../../../../scripts/tested-programs.mjs";
import { readLog } from "../../src/features/ingress/logs/log-files.js";
import { readRequest } from "../../src/features/ingress/logs/requests.js";
import { readConfig } from "../../src/features/ingress/proxy/caddy-admin.js";
import { LoginCache } from "../../src/features/ingress/proxy/logins.js";
import { createAuthority, generateKey, issueCertificate } from "../../src/pki/authority.js";
import { basic, HTPASSWD, startCaddy } from "./caddy.js";
import { protectionTests } from "./protection.js";

const OAUTH2_PROXY = newestPath("oauth2-proxy");
if (!existsSync(OAUTH2_PROXY)) console.warn("skipped: needs oauth2-proxy");

describe.each(installedBuilds("caddy"))("route options in Caddy $version", ({ path: program }) => {
  let caddy: Awaited<ReturnType<typeof startCaddy>>;
  beforeAll(async () => {
    caddy = await startCaddy(program);
  });
  afterAll(() => caddy?.[Symbol.asyncDispose]());
  // The quick tests run them with the oldest.
  if (program === newestPath("caddy")) protectionTests(() => caddy);

  const logged = (path: string) =>
    waitFor(`${path} in the log`, async () => {
      const lines = [];
      await readLog(caddy.home, undefined, (more) => lines.push(...more));
      return lines.map((line) => readRequest(line, "m")).find((one) => one.path === path);
    });

  it("keeps a WebSocket open when a route is added, from Caddy 2.7 on", async () => {
    const server = createServer().on("upgrade", (_, socket) => {
      socket.write("HTTP/1.1 101 Switching\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n");
      socket.on("error", () => undefined).pipe(socket);
    });
    const backends = [await caddy.backend(server)];
    await caddy.serve(["chat.test"], { backends });
    const socket = connect(caddy.port, "127.0.0.1").on("error", () => undefined);
    onTestFinished(() => void socket.destroy());
    let received = "";
    socket.on("data", (chunk) => {
      received += chunk;
    });
    socket.write("GET / HTTP/1.1\r\nHost: chat.test\r\n");
    socket.write("Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n");
    await waitFor("the upgrade", () => received.includes(" 101 "));
    await caddy.serve(["chat.test", "other.test"], { backends });
    socket.write("after");
    await waitFor("the echo or the end", () => received.includes("after") || socket.destroyed);
    expect(received.includes("after")).toBe(caddy.traits.keepsStreams);
  });

  it("redirects with the path and query", async () => {
    await caddy.serve([
      "a.test redirect=https://b.test/",
      "a.test/old strip=yes redirect=https://b.test/new",
    ]);
    const { status, headers } = await caddy.get("a.test/a%2Fb?c={env.HIDDEN}");
    expect([status, headers.location]).toEqual([308, "https://b.test/a%2Fb?c={env.HIDDEN}"]);
    expect((await caddy.get("a.test/old/x?y")).headers.location).toBe("https://b.test/new/x?y");
  });

  it("sets, replaces and removes response headers as text", async () => {
    const value = String.raw`{env.HIDDEN} {file./etc/passwd} \{http.request.host} {"a": {"b": 1}} \ {`;
    const headers = [`header=X-Text:${value}`, "header=Content-Type:a/b", "header=X-Backend:"];
    await caddy.serve([["a.test", "basic-auth=users", "header=Server:", ...headers]]);
    const answer = await caddy.get("a.test", { headers: basic("ann:secret") });
    expect(answer.headers).toMatchObject({ "x-text": value, "content-type": "a/b" });
    expect([answer.headers["x-backend"], answer.headers.server]).toEqual([undefined, undefined]);
    expect(await caddy.get("a.test")).toMatchObject({
      status: 401,
      headers: { "x-text": value },
    });
  });

  it("limits the body, with or without a length", async () => {
    await caddy.serve(["a.test max-body=1K"]);
    for (const headers of [{}, { "transfer-encoding": "chunked" }]) {
      const body = "x".repeat(1_024);
      expect((await caddy.get("a.test", { body, headers })).seen.body).toBe(body);
      expect(await caddy.status("a.test", { body: `${body}x`, headers })).toBe(413);
    }
    expect(await caddy.status("a.test")).toBe(200);
  });

  it("compresses text with gzip and zstd, and does not delay events", async () => {
    await caddy.serve(["a.test compress=yes", "b.test"]);
    const body = "x".repeat(5_000);
    const ask = (host, codings) =>
      caddy.get(host, { body, headers: { "accept-encoding": codings } });
    expect(JSON.parse(`${gunzipSync((await ask("a.test", "gzip")).bytes)}`).body).toBe(body);
    expect((await ask("a.test", "gzip, zstd")).headers["content-encoding"]).toBe("zstd");
    expect((await ask("b.test", "gzip, zstd")).seen.body).toBe(body);

    const events = createServer((_, response) => {
      response.writeHead(200, { "content-type": "text/event-stream" }).write("data: one\n\n");
    });
    await caddy.serve(["a.test compress=yes"], { backends: [await caddy.backend(events)] });
    const socket = connect(caddy.port, "127.0.0.1");
    onTestFinished(() => void socket.destroy());
    socket.write("GET / HTTP/1.1\r\nHost: a.test\r\nAccept-Encoding: gzip\r\n\r\n");
    let received = "";
    socket.on("data", (chunk) => {
      received += chunk;
    });
    await waitFor("the event", () => received.includes("data: one"));
  });

  it("keeps a client on one backend until that leaves", async () => {
    const backends = await Promise.all([1, 2, 3, 4].map(() => caddy.backend()));
    const visit = async (cookie = "") => {
      const { seen, headers } = await caddy.get("a.test", { headers: { cookie } });
      return { address: `127.0.0.1:${seen.port}`, cookie: headers["set-cookie"]?.[0] };
    };
    await caddy.serve(["a.test affinity=yes"], { backends });
    const visits = [];
    for (let i = 0; i < 100; i++) visits.push(await visit());
    expect(new Set(visits.map(({ address }) => address))).toEqual(new Set(backends));
    const { address, cookie } = visits[0];
    expect(cookie).toMatch(/^flotilla-\w{8}=\w{16}; Path=\/; HttpOnly; SameSite=Lax$/);
    const sent = `a=b; ${cookie.split(";")[0]}`;
    const others = backends.filter((one) => one !== address);
    for (const now of [backends, [address, others[0]]]) {
      await caddy.serve(["a.test affinity=yes"], { backends: now });
      for (let i = 0; i < 20; i++) expect(await visit(sent)).toEqual({ address });
    }
    await caddy.serve(["a.test affinity=yes"], { backends: others });
    const moved = await visit(sent);
    expect(await visit(moved.cookie.split(";")[0])).toEqual({ address: moved.address });
    await caddy.serve(["a.test affinity=yes"], { backends: [] });
    expect(await caddy.status("a.test", { headers: { cookie: sent } })).toBe(503);
  });

  it("streams gRPC in both directions, with trailers", async () => {
    const server = http2.createServer().on("stream", (stream) => {
      stream.respond({ "content-type": "application/grpc" }, { waitForTrailers: true });
      stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" })).pipe(stream);
    });
    server.on("connection", (socket) => socket.unref());
    await caddy.serve(["a.test protocol=h2c"], { backends: [await caddy.backend(server)] });
    const client = http2.connect(`http://127.0.0.1:${caddy.port}`).on("error", () => undefined);
    onTestFinished(() => client.destroy());
    const call = client.request({ ":method": "POST", ":authority": "a.test", te: "trailers" });
    const trailers = once(call, "trailers");
    for (const message of ["one", "two"]) {
      call.write(message);
      expect(`${await once(call, "data")}`).toBe(message);
    }
    call.end();
    expect((await trailers)[0]["grpc-status"]).toBe("0");
  });

  it("reaches a backend with a self-signed certificate", async () => {
    const make =
      "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=x -keyout -";
    const pem = execFileSync("openssl", make.split(" "), { stdio: "pipe" });
    const server = https.createServer({ key: pem, cert: pem }, ({ headers, socket }, response) =>
      response.end(`${headers.host} ${socket.servername}`),
    );
    await caddy.serve(["a.test protocol=https"], { backends: [await caddy.backend(server)] });
    expect(`${(await caddy.get("a.test")).bytes}`).toBe("a.test a.test");
  });

  it("verifies the CA and the address of the dashboard's backends only", async () => {
    const now = Date.now();
    const [older, newer, foreign] = await Promise.all(
      [1, 2, 3].map((generation) => createAuthority("cluster", now, generation)),
    );
    const dashboard = { route: "ui.test", ca: older.certificate + newer.certificate };
    const lines = ["ui.test protocol=https affinity=yes", "a.test protocol=https"];
    async function statuses(authority, address) {
      const key = generateKey();
      const subject = { name: "m1", role: "manager", publicKey: createPublicKey(key) };
      const hosts = [address, "ui.test"];
      const cert = await issueCertificate(authority, { ...subject, hosts, now, lifetimeMs: 1e7 });
      const server = https.createServer({ key, cert }, (_, response) => response.end());
      await caddy.serve(lines, { backends: [await caddy.backend(server)], dashboard });
      return [await caddy.status("ui.test"), await caddy.status("a.test")];
    }
    expect(await statuses(older, "127.0.0.1")).toEqual([200, 200]);
    expect(await statuses(newer, "127.0.0.1")).toEqual([200, 200]);
    expect(await statuses(foreign, "127.0.0.1")).toEqual([502, 200]);
    expect(await statuses(older, "127.0.0.2")).toEqual([502, 200]);
  });

  it.runIf(existsSync(OAUTH2_PROXY))("signs in with oauth2-proxy", async () => {
    const [port] = await freePorts(1);
    const users = join(caddy.home, "users");
    writeFileSync(users, HTPASSWD);
    // Its provider is never asked, and all of the provider's URLs are local.
    const urls = ["login", "redeem", "validate", "profile"].map(
      (one) => `--${one}-url=http://127.0.0.1:${port}/unused`,
    );
    const flags =
      `--provider=github --client-id=a --client-secret=b --email-domain=* --reverse-proxy
        --cookie-secret=${"s".repeat(32)} --cookie-secure=false --set-xauthrequest
        --htpasswd-file=${users} --http-address=127.0.0.1:${port}`.split(/\s+/);
    const service = spawn(OAUTH2_PROXY, [...flags, ...urls], { stdio: "ignore" });
    onTestFinished(() => void service.kill("SIGKILL"));
    const direct = { port, headers: { "content-type": "application/x-www-form-urlencoded" } };
    await waitFor("oauth2-proxy", async () => (await caddy.status("a.test/ping", direct)) === 200);
    const options = "auth-headers=X-Auth-Request-User sign-in=/oauth2/sign_in";
    await caddy.serve([`a.test forward-auth=sso.service:1/oauth2/auth ${options}`], {
      auth: [`127.0.0.1:${port}`],
    });
    const { status, headers } = await caddy.get("a.test/page?a=b");
    expect([status, headers.location]).toEqual([302, "/oauth2/sign_in?rd=/page?a=b"]);
    const body = "username=ann&password=secret";
    const signedIn = await caddy.get(`a.test${headers.location}`, { ...direct, body });
    expect(signedIn.headers.location).toBe("/page?a=b");
    const cookie = signedIn.headers["set-cookie"].at(-1).split(";")[0];
    const { seen } = await caddy.get("a.test/page", { headers: { cookie } });
    expect(seen.headers["x-auth-request-user"]).toBe("ann");
  });

  it("believes only trusted proxies about the client", async () => {
    const settings = { trustedProxies: ["127.0.0.8/29", "198.51.100.0/24"] };
    await caddy.serve(["a.test allow=192.0.2.0/24,2001:db8::/32", "b.test"], { settings });
    const claims = { "x-forwarded-proto": "https", "x-forwarded-host": "c.test" };
    for (const [i, [from, chain, client]] of [
      ["127.0.0.9", "192.0.2.1", "192.0.2.1"],
      ["127.0.0.9", "2001:db8::1", "2001:db8::1"],
      ["127.0.0.9", "192.0.2.1, 203.0.113.1", "203.0.113.1"],
      ["127.0.0.9", ["192.0.2.1", "203.0.113.1"], "203.0.113.1"],
      ["127.0.0.9", "{env.HIDDEN},192.0.2.1, 198.51.100.7", "192.0.2.1"],
      ["127.0.0.9", "192.0.2.1:4711", "192.0.2.1"],
      ["127.0.0.9", [], "127.0.0.9"],
      ["127.0.0.2", "192.0.2.1", "127.0.0.2"],
    ].entries()) {
      const headers = {
        ...claims,
        "x-forwarded-for": chain,
        "flotilla-forwarded-rest": "192.0.2.9",
      };
      const isAllowed = /^(192|2001)/.test(client);
      expect(await caddy.status("a.test", { from, headers })).toBe(isAllowed ? 200 : 403);
      expect((await caddy.get(`b.test/via/${i}`, { from, headers })).seen.headers).toMatchObject({
        "x-real-ip": client,
        "x-forwarded-for": client,
        "x-forwarded-host": "b.test",
        "x-forwarded-proto": from === "127.0.0.9" ? "https" : "http",
      });
      expect((await logged(`/via/${i}`)).client).toBe(client);
    }
  });

  it("accepts the PROXY protocol from trusted proxies, or refuses it if it is too old", async () => {
    const settings = { trustedProxies: ["127.0.0.9/32"], proxyProtocol: true };
    await caddy.serve(["a.test allow=192.0.2.0/24,127.0.0.9"], { settings });
    const send = (localAddress, client) => {
      const socket = connect({ host: "127.0.0.1", port: caddy.port, localAddress });
      const header = `PROXY TCP4 ${client} 127.0.0.1 1 80\r\n`;
      socket.write(`${header}GET / HTTP/1.0\r\nHost: a.test\r\nX-Forwarded-For: 192.0.2.9\r\n\r\n`);
      return text(socket);
    };
    const expected = caddy.traits.knowsProxies ? /"x-real-ip":"192.0.2.1"/ : /^HTTP\S+ 400/;
    expect(await send("127.0.0.9", "192.0.2.1")).toMatch(expected);
    expect(await send("127.0.0.9", "203.0.113.1")).toMatch(/^HTTP\S+ 40[03]/);
    expect(await send("127.0.0.2", "192.0.2.1")).toMatch(/^HTTP\S+ 40[03]/);
  });

  it("writes no credentials and no query to the log or the journal", async () => {
    const [closed] = await freePorts(1);
    const headers = { ...basic("ann:secret"), "x-api-key": "hush", referer: "http://a/?hush" };
    await caddy.serve(["a.test basic-auth=users", "b.test redirect=http://a.test"]);
    await caddy.get("a.test/logged?token=hush", { headers });
    await caddy.get("b.test", { path: "http://ann:hush@b.test/moved?hush" });
    await caddy.serve(["a.test"], { backends: [`127.0.0.1:${closed}`] });
    await caddy.get("a.test/failed?hush", { headers });
    const entry = {
      host: "a.test",
      method: "GET",
      client: "127.0.0.1",
      user: "ann",
      status: 200,
    };
    expect(await logged("/logged")).toMatchObject(entry);
    expect([(await logged("/moved")).status, (await logged("/failed")).status]).toEqual([308, 502]);
    await waitFor("the error", () => caddy.journal().includes(`${closed}: connect`));
    const written = caddy.journal() + readFileSync(join(caddy.home, "access.log"), "utf8");
    expect(written).not.toContain("hush");
    expect(caddy.journal()).not.toContain("handled request");
  });

  it("gives its users back to a daemon that cannot reach a manager", async () => {
    await caddy.serve(["a.test basic-auth=users"]);
    const cache = new LoginCache(() => Promise.reject(new Error("no manager")));
    cache.adopt(await readConfig(caddy.adminSocket, new AbortController().signal));
    const { logins, error } = await cache.resolve(["secret:users/1", "secret:users/2"]);
    expect([...logins.keys(), error]).toEqual([
      "secret:users/1",
      expect.stringContaining("users/2"),
    ]);
  });
});
