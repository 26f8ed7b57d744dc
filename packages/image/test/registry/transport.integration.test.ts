import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import { createSecureServer } from "node:http2";
import { createServer as createTlsServer } from "node:https";
import { type AddressInfo, connect, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer, text } from "node:stream/consumers";
import { describe, expect, onTestFinished, test } from "vitest";
import { parseCertificates } from "../../src/registry/certificates.js";
import { bypassesProxy } from "../../src/registry/hosts.js";
import {
  createRegistryClient,
  createTransport,
  dockerCertificates,
  type RegistryClientOptions,
  systemCertificates,
} from "../../src/registry/index.js";
import { Backoff } from "../../src/registry/retry.js";
import { layer, manifest, noWait } from "./fixtures.js";

const serve: RequestListener = (_, response) => {
  response.setHeader("content-type", manifest.mediaType).end(manifest.bytes);
};

async function listen(server: Server, address = "127.0.0.1") {
  const sockets = new Set<Socket>();
  server.on("connection", (socket) => sockets.add(socket));
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server.listen(0, address), "listening");
  return (server.address() as AddressInfo).port;
}

function open(host: string, options: RegistryClientOptions = {}) {
  const client = createRegistryClient({ retry: noWait, ...options });
  onTestFinished(() => client.close());
  return client.repository(`${host}/web`);
}

function selfSigned() {
  const directory = mkdtempSync(join(tmpdir(), "registry-tls-"));
  const command =
    "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert -subj /CN=test -addext subjectAltName=IP:127.0.0.1,DNS:registry.invalid";
  try {
    if (spawnSync("openssl", command.split(" "), { cwd: directory }).status !== 0) return undefined;
    const read = (name: string) => readFileSync(join(directory, name), "utf8");
    return { key: read("key"), cert: read("cert") };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

const tls = selfSigned();

describe.skipIf(tls === undefined)("TLS", () => {
  test("a certificate needs its CA, or a host that is listed as insecure", async () => {
    const host = `127.0.0.1:${await listen(createTlsServer(tls!, serve))}`;
    await expect(open(host).getManifest("1", {})).rejects.toThrow("certificate is not trusted");
    expect(await open(host, { ca: [tls!.cert] }).getManifest("1", {})).toEqual(manifest);
    expect(await open(host, { insecure: ["127.0.0.0/8"] }).getManifest("1", {})).toEqual(manifest);
  });

  test("speaks HTTP/1.1 to a registry that prefers HTTP/2", async () => {
    const versions = new Set();
    const server = createSecureServer({ ...tls, allowHTTP1: true }, serve);
    server.on("request", (request) => versions.add(request.httpVersion));
    await open(`127.0.0.1:${await listen(server)}`, { ca: [tls.cert] }).getManifest("1", {});
    expect([...versions]).toEqual(["1.1"]);
  });

  /** Returns a function that writes a file below a temporary directory, and that directory. */
  function scratch() {
    const root = mkdtempSync(join(tmpdir(), "registry-certs-"));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const write = (path: string, content: string) => {
      mkdirSync(join(root, path, ".."), { recursive: true });
      writeFileSync(join(root, path), content);
    };
    return { root, write };
  }

  test.each(["SSL_CERT_FILE", "NODE_EXTRA_CA_CERTS"])(
    "trusts a CA as soon as it is added to %s",
    async (variable) => {
      const { root, write } = scratch();
      const host = `127.0.0.1:${await listen(createTlsServer(tls!, serve))}`;
      const web = open(host, { ca: () => systemCertificates({ [variable]: `${root}/bundle` }) });
      await expect(web.getManifest("1", {})).rejects.toThrow("certificate is not trusted");
      write("bundle", `# Private CA\n${tls!.cert}`);
      expect(await web.getManifest("1", {})).toEqual(manifest);
    },
  );

  test("certs.d applies to one registry and to its token service", async () => {
    const { root, write } = scratch();
    const tokens = createTlsServer(tls!, (_, response) => response.end('{"token":"t"}'));
    const challenge = `Bearer realm="https://127.0.0.1:${await listen(tokens)}/token"`;
    const guarded: RequestListener = (request, response) =>
      request.headers.authorization === "Bearer t"
        ? serve(request, response)
        : response.writeHead(401, { "www-authenticate": challenge }).end();
    const host = `127.0.0.1:${await listen(createTlsServer(tls!, guarded))}`;
    const other = `127.0.0.1:${await listen(createTlsServer(tls!, serve))}`;
    write(`${host}/ca.crt`, tls!.cert);
    const client = createRegistryClient({ tls: (name) => dockerCertificates(name, root) });
    onTestFinished(() => client.close());
    await client.ping(host);
    expect(await client.repository(`${host}/web`).getManifest("1", {})).toEqual(manifest);
    await expect(client.ping(other)).rejects.toThrow("certificate is not trusted");
  });

  test("certs.d supplies a client certificate, and a bad file is named", async () => {
    const { root, write } = scratch();
    const server = createTlsServer({ ...tls!, ca: tls!.cert, requestCert: true }, serve);
    const host = `127.0.0.1:${await listen(server)}`;
    const pull = () =>
      open(host, { tls: (name) => dockerCertificates(name, root) }).getManifest("1", {});
    write(`${host}/ca.crt`, "junk");
    await expect(pull()).rejects.toThrow(`${host}/ca.crt: it contains no PEM certificate`);
    write(`${host}/ca.crt`, tls!.cert);
    await expect(pull()).rejects.toMatchObject({ code: "unavailable" });
    write(`${host}/client.cert`, tls!.cert);
    await expect(pull()).rejects.toThrow(`${host}/client.key`);
    write(`${host}/client.key`, selfSigned()!.key);
    await expect(pull()).rejects.toThrow("cannot use the TLS client certificate");
    write(`${host}/client.key`, tls!.key);
    expect(await pull()).toEqual(manifest);
  });

  test("keeps only the certificates of a PEM file", () => {
    const windows = `\ufeff${tls!.key}${tls!.cert}`.replaceAll("\n", "\r\n");
    expect(parseCertificates(windows, "ca.pem")).toBe(tls!.cert);
    const damaged = tls!.cert + tls!.cert.replace(/\n.{8}/, "\n");
    expect(() => parseCertificates(damaged, "ca.pem")).toThrow("certificate 2 is damaged");
  });

  test("checks the certificate of an HTTPS proxy against its IP address", async () => {
    const port = await listen(createTlsServer(tls!, serve));
    const pullThrough = async (address) => {
      const proxy = createTlsServer(tls!).on("connect", (_, socket: Socket) => {
        const upstream = connect(port, "127.0.0.1").on("error", () => socket.destroy());
        socket.on("error", () => upstream.destroy()).write("HTTP/1.1 200 OK\r\n\r\n");
        socket.pipe(upstream).pipe(socket);
      });
      const httpsProxy = `https://${address}:${await listen(proxy, address)}`;
      const web = open("registry.invalid", { ca: [tls!.cert], proxy: { httpsProxy } });
      return await web.getManifest("1", {});
    };
    expect(await pullThrough("127.0.0.1")).toEqual(manifest);
    // This is undici's error for a certificate that lacks the name.
    await expect(pullThrough("127.0.0.2")).rejects.toThrow("Secure Proxy Connection failed");
  });

  test("tunnels through a proxy with credentials", async () => {
    const port = await listen(createTlsServer(tls!, serve));
    const seen: unknown[] = [];
    const proxy = createServer().on("connect", (request, socket: Socket) => {
      seen.push(request.url, request.headers["proxy-authorization"]);
      const upstream = connect(port, "127.0.0.1").on("error", () => socket.destroy());
      socket.on("error", () => upstream.destroy()).write("HTTP/1.1 200 OK\r\n\r\n");
      socket.pipe(upstream).pipe(socket);
    });
    const httpsProxy = `http://u:p@127.0.0.1:${await listen(proxy)}`;
    const web = open("registry.invalid", { ca: [tls!.cert], proxy: { httpsProxy } });
    expect(await web.getManifest("1", {})).toEqual(manifest);
    expect(seen).toEqual(["registry.invalid:443", `Basic ${btoa("u:p")}`]);
  });
});

test.each([
  ["https://a.example", "b.example, .example", true],
  ["https://a.example", "A.example:443", true],
  ["https://a.example", "a.example:5000", false],
  ["https://aa.example", "a.example", false],
  ["https://10.1.2.3", "10.0.0.0/8", true],
  ["https://a.example", "*", true],
  ["http://[::1]:5000", "", true],
  ["https://127.example", "", false],
])("%s with NO_PROXY=%s is direct: %s", (url, noProxy, direct) => {
  expect(bypassesProxy(new URL(url), noProxy)).toBe(direct);
});

test("retries a manifest whose connection breaks", async () => {
  let failures = 2;
  const server = createServer((request, response) => {
    if (request.url === "/v2/" || failures-- <= 0) return serve(request, response);
    response.writeHead(200, { "content-length": 1000 }).write("{", () => response.destroy());
  });
  expect(await open(`127.0.0.1:${await listen(server)}`).getManifest("1", {})).toEqual(manifest);
});

test("a silent server times out, and an abort ends a download", async () => {
  const server = createServer((request, response) => {
    if (request.url === "/v2/") response.end();
    else if (request.url!.includes("/blobs/")) response.write("0");
  });
  const host = `127.0.0.1:${await listen(server)}`;
  await expect(
    open(host, { idleTimeoutMs: 50, retry: { attempts: 1 } }).getManifest("1", {}),
  ).rejects.toThrow("did not respond in time");
  const abort = new AbortController();
  const { body } = await open(host).openBlob(layer.descriptor, { offset: 0, signal: abort.signal });
  abort.abort(new Error("cancelled"));
  await expect(text(body)).rejects.toThrow("cancelled");
});

test.each(["", "HTTP/1.1 403 Forbidden\r\n\r\n"])(
  "a proxy that answers %j to CONNECT fails a pull, but serves an insecure registry",
  async (answer) => {
    const proxy = createServer(serve).on("connect", (_, socket: Socket) => {
      socket.on("error", () => {}).end(answer);
    });
    const address = `127.0.0.1:${await listen(proxy)}`;
    const options = { proxy: { httpProxy: address, httpsProxy: address } };
    await expect(open("registry.invalid", options).getManifest("1", {})).rejects.toMatchObject({
      code: "unavailable",
      message: expect.stringMatching(/proxy/i),
    });
    const insecure = open("registry.invalid", { ...options, insecure: ["registry.invalid"] });
    expect(await insecure.getManifest("1", {})).toEqual(manifest);
  },
);

test.each([
  ["localhost/wbe", "check the image's name"],
  ["registry.test:5000/web", "that the server is running"],
  ["localhost:5000/web", "that the server is running"],
])("gives a hint that fits %s if the connection is refused", async (name, hint) => {
  const refused = Object.assign(new Error("connect ECONNREFUSED"), { code: "ECONNREFUSED" });
  await expect(
    new Backoff(`pull ${name}`, noWait).run(() => Promise.reject(refused)),
  ).rejects.toMatchObject({ hint: expect.stringContaining(hint) });
});

describe("a server without keep-alive that closes while the reader is behind", () => {
  /** The transport stops reading the connection when it has buffered this many bytes. */
  const BUFFERED_BYTES = 1 << 20;

  async function pausedDownload(length: number) {
    const crashes: Error[] = [];
    const record = (error: Error) => crashes.push(error);
    process.on("uncaughtExceptionMonitor", record);
    const server = createServer((_, response) => {
      response.writeHead(200, { connection: "close", "content-length": length });
      response.write(Buffer.alloc(BUFFERED_BYTES));
    });
    const transport = createTransport();
    onTestFinished(() => {
      process.off("uncaughtExceptionMonitor", record);
      return transport.close();
    });
    const connected = once(server, "connection");
    const url = new URL(`http://127.0.0.1:${await listen(server)}`);
    const { body } = await transport.request({ url, method: "GET", headers: {} });
    await expect.poll(() => body.readableLength, { timeout: 30_000 }).toBe(BUFFERED_BYTES);
    const [socket] = await connected;
    return { body, socket, crashes };
  }

  test("delivers a complete body, and does not crash the process", async () => {
    const { body, socket, crashes } = await pausedDownload(BUFFERED_BYTES);
    await once(socket.end(), "close");
    expect(crashes).toEqual([]);
    expect(await buffer(body)).toHaveLength(BUFFERED_BYTES);
  });

  test("fails an incomplete body, and does not crash the process", async () => {
    const { body, socket, crashes } = await pausedDownload(2 * BUFFERED_BYTES);
    socket.resetAndDestroy();
    await expect.poll(() => crashes[0] ?? body.errored, { timeout: 30_000 }).toBeTruthy();
    expect(crashes).toEqual([]);
    await expect(buffer(body)).rejects.toThrow();
  });
});
