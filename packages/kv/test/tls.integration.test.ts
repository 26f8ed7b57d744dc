import { copyFile, writeFile } from "node:fs/promises";
import { request } from "node:https";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { connect as connectTls } from "node:tls";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { startMember } from "../src/index.js";
import { authorityOf, signedBy } from "../src/tls/certificate.js";
import { startCluster } from "./support/cluster.js";
import { etcdctl, hasEtcdctl, NO_ETCDCTL } from "./support/etcd.js";
import { temporaryDirectory } from "./support/temporary.js";

const HOSTS = ["localhost", "127.0.0.1"];
const authority = await authorityOf("tests");
let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
const file = (name: string): string => join(directory.path, name);

async function writePair(name: string, by = authority): Promise<void> {
  const { cert, key } = await signedBy(by, HOSTS);
  await writeFile(file(`${name}.crt`), cert);
  await writeFile(file(`${name}.key`), key);
}

beforeAll(async () => {
  directory = await temporaryDirectory();
  await writeFile(file("ca.crt"), authority.cert);
  await writePair("server");
  await writePair("client");
  await writePair("stranger", await authorityOf("strangers"));
});
afterAll(async () => await directory[Symbol.asyncDispose]());

const clientTls = () => ({
  certFile: file("server.crt"),
  keyFile: file("server.key"),
  trustedCaFile: file("ca.crt"),
  clientCertAuth: true,
});

describe.skipIf(!hasEtcdctl)(`TLS with etcdctl${NO_ETCDCTL}`, () => {
  const ctl = (endpoint: string, pair: string, ...args: string[]): Promise<string> =>
    etcdctl(
      [endpoint],
      `--cacert=${file("ca.crt")}`,
      `--cert=${file(`${pair}.crt`)}`,
      `--key=${file(`${pair}.key`)}`,
      ...args,
    );

  test("a certificate of the authority is let in, another is not", async () => {
    await using member = await startMember({
      clientTls: clientTls(),
      listenClientUrls: ["https://localhost:0"],
    });
    await member.ready();
    const [url = ""] = member.clientUrls;
    expect(await ctl(url, "client", "put", "a", "1")).toBe("OK\n");
    // With the scheme in :authority, as old clients send it.
    expect(await ctl(url, "client", "endpoint", "status")).toContain(url);
    await expect(ctl(url, "stranger", "get", "a", "--dial-timeout=2s")).rejects.toThrow();
  });

  test("members speak TLS with each other, with files and without", async () => {
    for (const peerTls of [
      { certFile: file("server.crt"), keyFile: file("server.key"), trustedCaFile: file("ca.crt") },
      "auto" as const,
    ]) {
      await using cluster = await startCluster(3, { peerTls });
      await cluster.members[0]?.local.put("a", "1");
      for (const { local } of cluster.members) expect((await local.get("a"))?.version).toBe(1);
      expect(cluster.members[0]?.peerUrls[0]).toMatch(/^https:/);
    }
  });
});

test("every member renews leases, even without a CA for the client port's certificates", async () => {
  const { certFile, keyFile } = clientTls();
  await using cluster = await startCluster(3, {
    clientTls: { certFile, keyFile },
    listenClientUrls: ["https://127.0.0.1:0"],
  });
  for (const id of [7n, -7n]) {
    await cluster.members[0]!.local.leaseGrant(100, { id });
    for (const { local } of cluster.members) expect(await local.leaseKeepAlive(id)).toBe(100);
  }
});

test("a renewed certificate is shown without a restart, a half-written one is not", async () => {
  await copyFile(file("server.crt"), file("renewed.crt"));
  await copyFile(file("server.key"), file("renewed.key"));
  const errors = new Map<string, unknown>();
  const reloadError = () => errors.get(`reload the TLS files of ${file("renewed.crt")}`);
  await using member = await startMember({
    onTaskOutcome: (task, error) => errors.set(task, error),
    clientTls: { certFile: file("renewed.crt"), keyFile: file("renewed.key") },
    listenClientUrls: ["https://localhost:0"],
  });
  const port = Number(new URL(member.clientUrls[0] ?? "").port);
  const shown = (): Promise<string> =>
    new Promise((resolve, reject) => {
      const socket = connectTls(
        { port, host: "localhost", servername: "localhost", ca: authority.cert },
        () => {
          resolve(socket.getPeerCertificate().fingerprint256);
          socket.destroy();
        },
      ).once("error", reject);
    });
  const before = await shown();
  await writeFile(file("renewed.crt"), "-----BEGIN");
  // Longer than between two looks at the files.
  await delay(1100);
  expect(await shown()).toBe(before);
  // The certificate has come, its key has not.
  await copyFile(file("client.crt"), file("renewed.crt"));
  await delay(1100);
  expect(await shown()).toBe(before);
  expect(reloadError()).toBeInstanceOf(Error);
  await writePair("renewed");
  await expect.poll(shown, { interval: 500 }).not.toBe(before);
  expect(reloadError()).toBeUndefined();
});

test("a self-signed certificate works for clients that skip verification", async () => {
  await using member = await startMember({
    clientTls: "auto",
    listenClientUrls: ["https://127.0.0.1:0", "http://127.0.0.1:0"],
  });
  const url = `${member.clientUrls[0]}/version`;
  const get = (options: object): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      request(url, options, (response) => {
        resolve(response.statusCode);
        response.resume();
      })
        .once("error", reject)
        .end();
    });
  expect(await get({ rejectUnauthorized: false })).toBe(200);
  await expect(get({})).rejects.toThrow(/self-signed/);
});

test("invalid TLS options are refused with an error that names them", async () => {
  const https = ["https://127.0.0.1:0"];
  await expect(startMember({ listenClientUrls: https })).rejects.toThrow("clientTls");
  await expect(startMember({ listenPeerUrls: https })).rejects.toThrow("peerTls");
  const missing = { ...clientTls(), certFile: file("missing.crt") };
  await expect(startMember({ clientTls: missing })).rejects.toThrow("missing.crt");
  const suites = { ...clientTls(), cipherSuites: ["TLS_NONSENSE"] };
  await expect(startMember({ clientTls: suites })).rejects.toThrow('"TLS_NONSENSE"');
});
