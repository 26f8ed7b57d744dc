import { createHash, generateKeyPairSync } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClient } from "@flotilla/client";
import { withPins } from "@flotilla/client/internal";
import { connect } from "@flotilla/kv/client";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { FlotillaCluster, waitFor } from "../../src/index.js";
import { LONG_LEASES } from "../support.js";
import { hasCosign, offlineCosign } from "./cosign.js";
import { busyboxContext, canRunImages, flotillaAt, startRegistry, writeFiles } from "./support.js";

const BASE = "localhost/base:latest";
const PASSWORD = "correct horse";
const MANIFEST = "application/vnd.oci.image.manifest.v1+json";
const INDEX = "application/vnd.oci.image.index.v1+json";
const ARCHITECTURE = process.arch === "x64" ? "amd64" : process.arch;
const ROLLOUT = { healthyMs: 0 };

describe.skipIf(!canRunImages || !hasCosign)("signed images", () => {
  let directory: string;
  let cluster: FlotillaCluster;
  let registry: Awaited<ReturnType<typeof startRegistry>>;
  let cosign: Awaited<ReturnType<typeof offlineCosign>>;
  /** The digest of BASE. */
  let base: string;

  const api = () => cluster.other().api;
  const file = (name: string) => join(directory, name);
  const named = (path: string) => `${registry.host}/${path}`;
  const flotilla = (...args: string[]) =>
    flotillaAt(cluster.other().socket, args, { env: { COSIGN_PASSWORD: PASSWORD } });
  async function succeeds(...args: string[]) {
    const result = await flotilla(...args);
    expect(result.code, result.stderr).toBe(0);
    return result;
  }
  const trust = (prefix: string, key: string) =>
    api().trust.addKey({ prefix, key: readFileSync(file(key), "utf8") });
  const unitFile = (image: string) =>
    `[Container]\nImage=${image}\nNetwork=none\nStopSignal=KILL\nExec=sh -c "until test -e /exit; do sleep 0.2; done"\n`;
  const submit = (content: string) =>
    api().put("check.service", { content, desired: "inactive", replace: true });
  const deploy = (image: string) => submit(unitFile(image));
  const running = (not?: string) =>
    waitFor("web to run", async () => {
      const { states, hash } = await api().unit("web.service");
      return states.find((it) => it.sub === "running" && it.hash === hash && it.machine !== not);
    });

  async function manifests(path: string, put?: { type: string; body: string }) {
    const { username, password } = registry.login;
    const [repository, reference] = path.split(/[:@](.*)/);
    const response = await fetch(
      `http://${registry.host}/v2/${repository}/manifests/${reference}`,
      {
        headers: {
          authorization: `Basic ${btoa(`${username}:${password}`)}`,
          accept: `${MANIFEST},${INDEX}`,
          ...(put && { "content-type": put.type }),
        },
        ...(put && { method: "PUT", body: put.body }),
      },
    );
    expect(response.ok).toBe(true);
    return response.text();
  }
  const digestOf = (text: string) => `sha256:${createHash("sha256").update(text).digest("hex")}`;

  /** Puts an image with a digest of its own under `REPOSITORY:1` in the registry, and nowhere else. */
  async function publish(repository: string, variant = repository): Promise<string> {
    const reference = named(`${repository}:base`);
    await api().images.tag({ source: BASE, target: reference });
    await api().images.push({ reference });
    await api().images.remove(reference);
    const manifest = JSON.parse(await manifests(`${repository}:base`));
    const body = JSON.stringify({ ...manifest, annotations: { variant } });
    await manifests(`${repository}:1`, { type: MANIFEST, body });
    return digestOf(body);
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "flotilla-trust-"));
    vi.stubEnv("DOCKER_CONFIG", writeFiles(directory, {}));
    registry = await startRegistry(directory);
    cosign = await offlineCosign(registry, directory, PASSWORD);
    cluster = await FlotillaCluster.start({ directory, flags: [LONG_LEASES] });
    const [built] = await Promise.all([
      succeeds("image", "build", "-q", "-t", BASE, busyboxContext(directory)),
      succeeds("trust", "keygen", file("ours")),
      cosign.run("generate-key-pair"),
      api().images.login(registry.host, registry.login),
    ]);
    base = built.stdout.trim();
    await succeeds("trust", "add", "--prefix", named("team"), file("cosign.pub"));
  });
  afterEach(() => waitFor("no units", () => cluster.clean().then(() => true)));
  afterAll(async () => {
    await Promise.all([cluster?.stopAll(), registry?.stop(), cosign?.stop()]);
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  });

  it.each([
    ["bundle", true],
    ["simple", false],
  ])("accepts cosign's %s signature, and nothing less", async (format, isBundle) => {
    const repository = `team/${format}`;
    const image = named(`${repository}:1`);
    const signed = await publish(repository);
    await expect(deploy(image)).rejects.toThrow(/is not trusted: it has no signature$/);
    // This also shows that cosign reads our key files.
    await cosign.sign("ours.key", image, isBundle);
    await expect(deploy(image)).rejects.toThrow("its signature does not match a trusted key");
    await cosign.sign("cosign.key", image, isBundle);
    await deploy(image);

    const altered = await publish(repository, "altered");
    await expect(deploy(image)).rejects.toThrow("it has no signature");
    const tag = (digest) => `${repository}:${digest.replace(":", "-")}${isBundle ? "" : ".sig"}`;
    const body = await manifests(tag(signed));
    await manifests(tag(altered), { type: isBundle ? INDEX : MANIFEST, body });
    await expect(deploy(image)).rejects.toThrow("its signature is for another digest");
  });

  it("runs an image that was signed in the registry after a refused run", async () => {
    const image = named("team/late:1");
    await publish("team/late");
    const args = ["run", "--rm", "--network=none", image, "echo", "signed"];
    expect((await flotilla(...args)).stderr).toContain("it has no signature");
    await cosign.sign("cosign.key", image, true);
    // The search uses the caller's login, as the pull does.
    await api().images.logout(registry.host);
    const env = { DOCKER_CONFIG: registry.dockerConfig };
    const result = await flotillaAt(cluster.other().socket, args, { env });
    await api().images.login(registry.host, registry.login);
    expect(result.stdout, result.stderr).toBe("signed\n");
  });

  it("makes signatures that cosign verifies, with cosign's key file and with plain PEM", async () => {
    const { privateKey, publicKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    writeFileSync(file("rsa.key"), privateKey.export({ type: "pkcs8", format: "pem" }));
    writeFileSync(file("rsa.pub"), publicKey.export({ type: "spki", format: "pem" }));
    const image = named("team/ours:1");
    const digest = await publish("team/ours");
    const { stdout, stderr } = await succeeds("image", "sign", "--key", file("rsa.key"), image);
    expect(stdout).toBe(`Signed ${named("team/ours")}@${digest} in the registry\n`);
    expect(stderr).toContain("does not trust this key");
    await expect(cosign.verify("cosign.pub", image, true)).rejects.toThrow("no matching");
    await succeeds("image", "sign", "--key", file("cosign.key"), image);
    for (const key of ["cosign.pub", "rsa.pub"]) {
      expect(await cosign.verify(key, image, true)).toEqual([
        "https://sigstore.dev/cosign/sign/v1",
      ]);
      expect(await cosign.verify(key, image, false)).toEqual(["cosign container image signature"]);
    }
    await deploy(image);
  });

  it("accepts a signed index, also for one platform of it and as a base image", async () => {
    const digest = await publish("team/multi");
    const { length: size } = await manifests("team/multi:1");
    const entries = ["s390x", ARCHITECTURE].map((architecture) => ({
      mediaType: MANIFEST,
      digest,
      size,
      platform: { os: "linux", architecture },
    }));
    const body = JSON.stringify({ schemaVersion: 2, mediaType: INDEX, manifests: entries });
    await manifests("team/multi:1", { type: INDEX, body });
    const image = named("team/multi:1");
    const context = writeFiles(directory, { Dockerfile: `FROM ${image}\nRUN true\n` });
    expect((await flotilla("image", "build", context)).stderr).toMatch(
      /base image .* is not trusted: it has no signature/,
    );
    await cosign.sign("cosign.key", image, true);
    await succeeds("image", "build", context);
    expect((await deploy(image)).unit.name).toBe("check.service");
    expect((await api().unit("check.service")).content).toContain(digestOf(body));
    await api().images.pull({ reference: image, platform: `linux/${ARCHITECTURE}` });
    await submit(`${unitFile(image)}Pull=never\n`);
    expect((await api().unit("check.service")).content).toContain(digest);
  });

  it("checks images that never were in a registry, however a unit names them", async () => {
    const image = "localhost/team/app:latest";
    await trust("localhost/team", "ours.pub");
    await api().images.tag({ source: BASE, target: image });
    const pinned = withPins(unitFile("localhost/team/other"), {
      "image:localhost/team/other:latest": base,
    });
    const unsigned = /is not trusted: it has no signature/;
    await expect(deploy(image)).rejects.toThrow(unsigned);
    await expect(deploy(`localhost/team/app@${base}`)).rejects.toThrow(unsigned);
    await expect(submit(pinned)).rejects.toThrow(unsigned);
    for (const name of [image, `localhost/team/x@${base}`, base]) {
      await expect(api().images.run({ image: name, network: "none" })).rejects.toThrow(unsigned);
    }
    await deploy(BASE);
    await succeeds("trust", "require", "all");
    await expect(deploy(BASE)).rejects.toThrow("required, and no key is trusted");

    const { stdout } = await succeeds("image", "sign", "--key", file("ours.key"), image);
    expect(stdout).toBe(`Signed localhost/team/app@${base} in the cluster\n`);
    await submit(pinned);
    expect((await succeeds("run", "--rm", "--network=none", image, "echo", "hi")).stdout).toBe(
      "hi\n",
    );
    await api().trust.configure({ requireSignatures: false });

    const reference = named("pushed:1");
    await api().images.tag({ source: image, target: reference });
    await api().images.push({ reference });
    expect(await cosign.verify("ours.pub", reference, true)).toHaveLength(1);
  });

  it("checks a loaded image, and deletes signatures with their image", async () => {
    const image = named("team/loaded:1");
    const digest = await publish("team/loaded");
    expect((await succeeds("image", "pull", image)).stderr).toContain("it has no signature");
    await succeeds("image", "sign", "--no-upload", "--key", file("cosign.key"), image);
    await deploy(image);
    await cluster.clean();
    await succeeds("image", "save", "-o", file("image.tar"), image);
    await api().images.remove(image);
    expect((await succeeds("image", "load", "-i", file("image.tar"))).stdout).toContain(digest);
    await expect(deploy(image)).rejects.toThrow("it has no signature");
    await cosign.sign("cosign.key", image, false);
    await deploy(image);
  });

  it("lets only an admin change the policy, and protects key files", async () => {
    const { token } = await api().createToken({ name: "ci", role: "deploy" });
    const { trust: calls } = createClient({ endpoints: [cluster.other().apiUrl], token });
    const key = readFileSync(file("ours.pub"), "utf8");
    const denied = { code: "not-allowed" };
    await expect(calls.addKey({ prefix: "localhost", key })).rejects.toMatchObject(denied);
    await expect(calls.removeKeys({ prefix: named("team") })).rejects.toMatchObject(denied);
    await expect(calls.configure({ requireSignatures: false })).rejects.toMatchObject(denied);
    await expect(trust("localhost", "ours.key")).rejects.toThrow("this is a private key");
    expect((await flotilla("trust", "keygen", file("ours"))).stderr).toContain("it exists");
    expect(statSync(file("ours.key")).mode & 0o777).toBe(0o600);
    expect((await succeeds("trust", "ls")).stdout).toMatch(/:\d+\/team\s+cosign\s+[0-9a-f]{16}\s/);
  });

  it("checks each start from stored signatures, and stops nothing when keys change", async () => {
    const [previous, image] = [named("prod/old:1"), named("prod/web:1")];
    await publish("prod/old");
    await publish("prod/web");
    await cosign.sign("cosign.key", image, true);
    await api().put("web.service", { content: unitFile(previous), desired: "launched" });
    await running();
    await api().putRollout("web.service", {
      content: `${unitFile(image)}[Service]\nRestart=always\n`,
      ...ROLLOUT,
    });
    await waitFor("the rollout", async () => (await api().rollout("web.service")).phase === "done");
    const { machine } = await running();
    await waitFor(
      "two copies",
      async () => (await api().images.inspect(image)).machines.length > 1,
    );
    const [key] = (await trust(named("prod"), "cosign.pub")).changed;
    await trust(named("prod"), "ours.pub");
    await expect(api().turnRollout("web.service", "revert")).rejects.toThrow("it has no signature");

    await registry.stop();
    await (await cluster.byMachine(machine)).kill();
    // Revoking its lease has the same effect as waiting for it to expire.
    await using store = connect({ endpoints: [cluster.other().clientUrl] });
    await waitFor("the machine to be gone", async () => {
      const record = await store.get(`/flotilla/machines/${machine}`);
      if (record !== null) await store.leaseRevoke(record.lease);
      return record === null;
    });
    const host = await cluster.byMachine((await running(machine)).machine);

    const removal = await succeeds("trust", "rm", "--prefix", named("prod"), key.fingerprint);
    expect(removal.stderr).toMatch(/the next start of web.service will fail.*not match a trusted/);
    await waitFor("the machine to see it", async () => {
      const { findings } = await host.api.doctor();
      return findings.some(
        ({ code, where }) => code === "image-untrusted" && where === "web.service",
      );
    });
    await running(machine);
    // Restart= repeats the check.
    await flotilla("exec", "web.service", "--", "touch", "/exit");
    await waitFor("the refusal", async () => {
      const { stdout } = await flotilla("status", "web.service");
      return /is not trusted: its signature does not match a trusted key/.test(stdout);
    });
  });
});
