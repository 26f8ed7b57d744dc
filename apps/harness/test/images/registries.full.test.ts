import { createHash, generateKeyPairSync } from "node:crypto";
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { waitFor } from "../../src/index.js";
import { type Machine, Site } from "../membership/machines.js";
import { ONLY_WAITS } from "../support.js";
import { privateCa, startFront } from "./registry-front.js";
import { busyboxContext, canRunImages, startRegistry, writeFiles } from "./support.js";

const MANIFEST = "application/vnd.oci.image.manifest.v1+json";
const INDEX = "application/vnd.oci.image.index.v1+json";
const ARCHITECTURE = process.arch === "x64" ? "amd64" : process.arch;

// The manager resolves tags and the worker runs the units, so both talk to the registry.
describe.skipIf(!canRunImages)("registries, from a manager and a worker", () => {
  let site: Site;
  let manager: Machine;
  let worker: Machine;
  let registry: Awaited<ReturnType<typeof startRegistry>>;
  /** The daemons' DOCKER_CONFIG, which also has their credential helper and system CA bundle. */
  let home: string;

  async function manifests(reference: string, put?: { type: string; body: string }) {
    const { username, password } = registry.login;
    const authorization = `Basic ${btoa(`${username}:${password}`)}`;
    const response = await fetch(`http://${registry.host}/v2/web/manifests/${reference}`, {
      headers: { authorization, accept: MANIFEST, ...(put && { "content-type": put.type }) },
      ...(put && { method: "PUT", body: put.body }),
    });
    expect(response.ok).toBe(true);
    return response.text();
  }
  const digestOf = (text: string) => `sha256:${createHash("sha256").update(text).digest("hex")}`;

  /** Points `web:TAG` at a multi-platform image that the cluster has never seen. */
  async function publish(tag: string): Promise<string> {
    const annotations = { id: crypto.randomUUID() };
    const body = JSON.stringify({ ...JSON.parse(await manifests("base")), annotations });
    await manifests(digestOf(body), { type: MANIFEST, body });
    const platform = { os: "linux", architecture: ARCHITECTURE };
    const entry = { mediaType: MANIFEST, digest: digestOf(body), size: body.length, platform };
    const index = JSON.stringify({ schemaVersion: 2, mediaType: INDEX, manifests: [entry] });
    await manifests(tag, { type: INDEX, body: index });
    return digestOf(index);
  }

  async function front(tls?: { cert: string; key: string }) {
    const started = await startFront(registry, tls);
    onTestFinished(started.close);
    return started;
  }

  const unitFile = (image: string) =>
    `[Container]\nImage=${image}\nNetwork=none\nStopSignal=KILL\nExec=sleep 1000\n`;
  async function start(image: string) {
    await manager.api.put("web.service", { content: unitFile(image), desired: "launched" });
    const state = await waitFor("the unit to start", async () =>
      (await manager.api.states()).find(({ active }) => ["active", "failed"].includes(active)),
    );
    expect(state).toMatchObject({ machine: worker.id, active: "active" });
  }
  function deploy(image: string) {
    const directory = writeFiles(site.root, { "web.container": unitFile(image) });
    return manager.flotilla("deploy", "--healthy=0", join(directory, "web.container"));
  }
  const deployed = async () => (await manager.api.unit("web.service")).content;

  beforeAll(async () => {
    site = new Site();
    registry = await startRegistry(site.root);
    home = writeFiles(site.root, {});
    [manager, worker] = [await site.local("manager"), await site.local("worker")];
    const PATH = `${home}:${process.env["PATH"]}`;
    for (const { env } of site.machines) {
      Object.assign(env, { DOCKER_CONFIG: home, SSL_CERT_FILE: join(home, "bundle"), PATH });
    }
    await manager.init();
    const { api } = manager;
    await worker.join((await api.membership.createJoinToken({ role: "worker" })).token);
    await api.setAvailability(manager.id, { availability: "cordoned" });
    const reference = `${registry.host}/web:base`;
    await manager.ok("image", "build", "-t", reference, busyboxContext(site.root));
    await api.images.push({ reference, credentials: { [registry.host]: registry.login } });
  });
  afterEach(async () => {
    if ((await manager.api.units()).length > 0) await manager.api.destroy("web.service");
    await waitFor("no units", async () => (await manager.api.states()).length === 0);
  });
  afterAll(async () => {
    await registry?.stop();
    await site?.[Symbol.asyncDispose]();
  });

  it("fetches each manifest of a pull once, and none for a repeated pull", async () => {
    const { host, requests } = await front();
    await publish("pulled");
    await manager.api.images.pull({ reference: `${host}/web:pulled` });
    expect(requests()).toEqual(["HEAD tag", "GET tag", "GET digest"]);
    await manager.api.images.pull({ reference: `${host}/web:pulled` });
    expect(requests()).toEqual(["HEAD tag"]);
  });

  it("fetches each manifest of a first start once, and none for an unchanged deploy", async () => {
    const { host, requests } = await front();
    const image = `${host}/web:started`;
    const digest = await publish("started");
    await start(image);
    await waitFor("the second copy", async () => {
      return (await manager.api.images.list()).find((it) => it.digest === digest)?.machines[1];
    });
    expect(requests()).toEqual(["HEAD tag", "GET tag", "GET digest"]);
    expect(await deploy(image)).toMatchObject({ code: 0, stderr: ONLY_WAITS });
    expect(requests()).toEqual(["HEAD tag"]);
    const moved = await publish("started");
    expect((await deploy(image)).code).toBe(0);
    expect(await deployed()).toContain(moved);
    expect(requests()).toEqual(["HEAD tag", "GET tag", "GET digest"]);
  });

  it("warns if a deploy keeps the old image because of a rate limit", async () => {
    const { host, state } = await front();
    const image = `${host}/web:limited`;
    const old = await publish("limited");
    await start(image);
    await publish("limited");
    state.failure = 429;
    const { code, stderr } = await deploy(image);
    expect(stderr).toMatch(/web:limited.*may be out of date.*rate limit reached/);
    expect(code).toBe(0);
    expect(await deployed()).toContain(old);
  });

  it("fails a deploy whose login has expired, unless a credential helper has another", async () => {
    const { host, state } = await front();
    const image = `${host}/web:private`;
    const old = await publish("private");
    state.password = "first";
    await manager.api.images.login(host, { ...registry.login, password: "first" });
    await start(image);

    const moved = await publish("private");
    state.password = "second";
    const refused = await deploy(image);
    expect.soft(refused.stderr).toMatch(/refused the credentials[\s\S]*flotilla image login/);
    expect.soft(refused.code).toBe(1);
    expect(await deployed()).toContain(old);

    const login = JSON.stringify({ Username: registry.login.username, Secret: "second" });
    writeFileSync(join(home, "docker-credential-test"), `#!/bin/sh\necho '${login}'\n`);
    chmodSync(join(home, "docker-credential-test"), 0o755);
    writeFileSync(join(home, "config.json"), JSON.stringify({ credHelpers: { [host]: "test" } }));
    expect(await deploy(image)).toMatchObject({ code: 0, stderr: ONLY_WAITS });
    expect(await deployed()).toContain(moved);
  });

  it("trusts the system's CAs, without a restart", async () => {
    const ca = privateCa(writeFiles(site.root, {}));
    const pull = { reference: `${(await front(ca)).host}/web:base` };
    await expect(manager.api.images.pull(pull)).rejects.toThrow("certificate is not trusted");
    writeFileSync(join(home, "bundle"), readFileSync(ca.file));
    expect(await manager.api.images.pull(pull)).toHaveLength(1);
  });

  it("trusts the CA of image login on every machine, for that registry alone", async () => {
    const ca = privateCa(writeFiles(site.root, {}));
    const [{ host, state }, other] = [await front(ca), await front(ca)];
    const pull = (from: string) => manager.api.images.pull({ reference: `${from}/web:tls` });
    await publish("tls");
    await expect(pull(host)).rejects.toMatchObject({
      hint: expect.stringContaining("--registry-ca"),
    });
    const wrong = privateCa(writeFiles(site.root, {})).file;
    const refused = await manager.flotilla("image", "login", host, "--registry-ca", wrong);
    expect(refused.stderr).toContain("certificate is not trusted");
    await expect(manager.api.images.trustCa(host, { certificates: ca.key })).rejects.toMatchObject({
      code: "bad-request",
    });

    await manager.ok("image", "login", host, "--registry-ca", ca.file);
    await start(`${host}/web:tls`);
    await expect(pull(other.host)).rejects.toThrow("certificate is not trusted");

    // A renewed password needs no --registry-ca.
    state.password = "secret";
    await manager.api.images.login(host, registry.login);
    await pull(host);
    await manager.ok("image", "logout", host);
    await expect(pull(host)).rejects.toThrow("certificate is not trusted");
  });

  // This comes last, because another test's registry could get the port that the key covers.
  it("does not fetch the index again to look for its signatures", async () => {
    const { host, requests } = await front();
    const { publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const key = publicKey.export({ type: "spki", format: "pem" }).toString();
    await manager.api.trust.addKey({ prefix: `${host}/web`, key });
    await publish("signed");
    await manager.api.images.pull({ reference: `${host}/web:signed` });
    const gets = requests().filter((request) => request.startsWith("GET"));
    expect(gets).toEqual(["GET tag", "GET digest", "GET signature", "GET signature"]);
  });
});
