import { spawn, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { freePorts, waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { digestOf } from "../../src/oci/digest.js";
import { createRegistryClient } from "../../src/registry/index.js";
import { blobOf, config, layer, manifest } from "./fixtures.js";

const user = { username: "ada", password: "secret" };
const HTPASSWD = "ada:$2y$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW\n";

describe.skipIf(spawnSync("docker-registry", ["--version"]).error)("docker-registry", () => {
  const client = createRegistryClient({ credentials: () => user });
  let host: string;
  let stop: () => Promise<void>;

  beforeAll(async () => {
    const directory = await mkdtemp(join(tmpdir(), "registry-"));
    host = `127.0.0.1:${(await freePorts(1))[0]}`;
    const settings = {
      version: "0.1",
      storage: { filesystem: { rootdirectory: directory } },
      http: { addr: host },
      auth: { htpasswd: { realm: "test", path: join(directory, "htpasswd") } },
    };
    await writeFile(join(directory, "htpasswd"), HTPASSWD);
    await writeFile(join(directory, "config.yml"), JSON.stringify(settings));
    const server = spawn("docker-registry", ["serve", join(directory, "config.yml")], {
      stdio: "ignore",
    });
    const exited = once(server, "exit");
    stop = async () => {
      server.kill("SIGKILL");
      await exited;
      await rm(directory, { recursive: true });
    };
    await waitFor("the registry", async () => (await fetch(`http://${host}/`)).ok);
  });
  afterAll(async () => {
    await client.close();
    await stop();
  });

  test("pushes and pulls an image", async () => {
    const web = client.repository(`${host}/team/web:1`);
    expect(await web.hasBlob(layer.descriptor, {})).toBe(false);
    for (const blob of [layer, config, blobOf("")]) {
      await web.putBlob(blob.descriptor, blob.open, {});
      expect(await web.hasBlob(blob.descriptor, {})).toBe(true);
    }
    await web.putManifest(web.reference, manifest, {});
    expect(await web.getManifest("1", {})).toEqual(manifest);
    expect(await web.getManifest(digestOf(manifest.bytes), {})).toEqual(manifest);
  });

  test("resumes a download, and mounts a blob without reading it", async () => {
    const big = blobOf(randomBytes(3 << 20));
    await client.repository(`${host}/first`).putBlob(big.descriptor, big.open, {});
    const second = client.repository(`${host}/second`, { mountFrom: [`${host}/first:1`] });
    await second.putBlob(big.descriptor, () => expect.unreachable(), {});
    const { body, offset } = await second.openBlob(big.descriptor, { offset: 1000 });
    expect(offset).toBe(1000);
    expect(digestOf(await buffer(body))).toBe(digestOf(big.bytes.subarray(1000)));
  });

  test("reports a missing tag, a missing blob and a wrong digest", async () => {
    const empty = client.repository(`${host}/empty`);
    await expect(empty.getManifest("2", {})).rejects.toMatchObject({
      code: "not-found",
      message: `cannot pull ${host}/empty:2: ${host} has no such repository or tag (HTTP 404: manifest unknown)`,
    });
    await expect(empty.openBlob(layer.descriptor, { offset: 0 })).rejects.toMatchObject({
      code: "not-found",
    });
    await expect(empty.putBlob(layer.descriptor, blobOf("9876543210").open, {})).rejects.toThrow(
      "digest did not match",
    );
  });

  test("verifies a login", async () => {
    await client.login(host, user);
    await expect(client.login(host, { ...user, password: "wrong" })).rejects.toMatchObject({
      code: "unauthorized",
      message: expect.stringContaining("refused the credentials"),
    });
    const anonymous = createRegistryClient();
    await expect(anonymous.repository(`${host}/web`).getManifest("1", {})).rejects.toThrow(
      "requires a login",
    );
    await anonymous.close();
  });
});
