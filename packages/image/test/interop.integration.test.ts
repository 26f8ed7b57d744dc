import { mkdirSync } from "node:fs";
import { canMount } from "@flotilla/test-support/abilities";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Image, ImageStore } from "../src/index.js";
import { MediaType } from "../src/oci/media-types.js";
import { createRegistryClient } from "../src/registry/index.js";
import { describeTree, installed, mountOverlay, run } from "./support/host.js";
import { directory, file, hardlink, stream, symlink, tar } from "./support/images.js";
import { podmanCommand, startRegistry } from "./support/peers.js";
import { expectFailure, useScratch } from "./support/stores.js";
import { expectSameAsUmoci } from "./support/umoci.js";

const NAME = "localhost/tricky:1";
const capability = `\x01\0\0\x02\xc0\x20${"\0".repeat(14)}`;
const LAYERS = [
  [
    ...["bin", "dev", "etc", "opt", "opt/old", "var", "var/lib"].map((path) => directory(path)),
    directory("tmp", { mode: 0o1777, xattrs: new Map([["user.binary", "\xff\0\n"]]) }),
    directory("home", { mode: 0o2750, uid: 1_000, gid: 3_000_000 }),
    file("bin/su", "su", { mode: 0o4755 }),
    file("bin/ping", "ping", { uid: 1, xattrs: new Map([["security.capability", capability]]) }),
    hardlink("bin/sudo", "bin/su"),
    file(`home/${"long".repeat(40)}\xc3\xbc`, "long", { mode: 0 }),
    ...["etc/gone", "etc/kept", "opt/old/file", "var/lib/file"].map((path) => file(path, path)),
    symlink("etc/absolute", "/bin/su"),
    { type: "character", path: "dev/null", major: 1, minor: 3, mode: 0o666 } as const,
    { type: "fifo", path: "dev/pipe" } as const,
  ],
  [
    directory("etc", { mode: 0o750, mtime: 5 }),
    file("etc/.wh.gone"),
    directory("opt"),
    file("opt/.wh..wh..opq"),
    file("opt/new"),
    file("var", "a directory becomes a file"),
    file("tmp/in-unlisted-parent"),
  ],
].map(tar);

const scratch = useScratch();
const tools = ["docker-registry", "skopeo", "podman", "umoci", "getfattr"];

describe.runIf(canMount && installed(...tools))("other tools", () => {
  const client = createRegistryClient();
  let registry: Awaited<ReturnType<typeof startRegistry>>;
  let ours: ImageStore;
  let fresh: ImageStore;
  let image: Image;
  let archive: string;

  beforeAll(async () => {
    [ours, fresh] = [await scratch.open(), await scratch.open()];
    const layers = await Promise.all(LAYERS.map((layer) => ours.createLayer(stream(layer))));
    image = await ours.createImage({
      layers,
      verbatim: true,
      config: { Cmd: ["/bin/su"] },
      tags: [NAME],
    });
    archive = scratch.path();
    await ours.saveToFile([NAME], archive);
    registry = await startRegistry(scratch.path());
    await ours.push(NAME, client.repository(`${registry.host}/tricky`), { tag: "ours" });
  });
  afterAll(async () => {
    await client.close();
    await registry?.stop();
  });

  const remote = (tag: string) => `docker://${registry.host}/tricky:${tag}`;
  const skopeo = (...args: string[]) =>
    run("skopeo", ["copy", "--src-tls-verify=false", "--dest-tls-verify=false", ...args]);

  /** Imports into an empty store, which verifies every layer against our diff IDs. */
  async function expectSameImage(importImage: () => Promise<Image | undefined>) {
    await fresh.prune({ all: true });
    const imported = (await importImage())!;
    expect(imported.config.rootfs).toEqual(image.config.rootfs);
    expect(imported.config.config?.Cmd).toEqual(["/bin/su"]);
    return imported;
  }
  const pulled = (tag: string) =>
    expectSameImage(() => fresh.pull(client.repository(`${registry.host}/tricky`), tag));
  const loaded = (path: string) => expectSameImage(async () => (await fresh.load(path))[0]);

  it("umoci unpacks the same tree", async () => {
    const { entries, xattrs } = await expectSameAsUmoci(ours, NAME, scratch.path());
    expect([entries, xattrs.length]).toEqual([17, 2]);
  });

  it("docker-registry returns the image unchanged, and reports a missing tag", async () => {
    expect((await pulled("ours")).digest).toBe(image.digest);
    await expectFailure(pulled("missing"), "not-found", /missing/);
  });

  it("skopeo converts it to Docker's format and to zstd", async () => {
    await skopeo("--format=v2s2", remote("ours"), remote("docker"));
    expect((await pulled("docker")).mediaType).toBe(MediaType.dockerManifest);
    const dockerArchive = scratch.path();
    await fresh.saveToFile([(await fresh.list())[0]!.digest], dockerArchive);
    await skopeo(`docker-archive:${dockerArchive}`, remote("from-docker-archive"));
    await pulled("from-docker-archive");

    const zstd = scratch.path();
    const compress = ["--dest-compress", "--dest-compress-format=zstd"];
    await skopeo(...compress, `oci-archive:${archive}`, `oci-archive:${zstd}:latest`);
    expect((await loaded(zstd)).layers[0]!.mediaType).toBe(MediaType.ociLayerZstd);
  });

  it("podman loads, pulls, saves and pushes it", async () => {
    const home = scratch.path();
    mkdirSync(home);
    const podman = (...args: string[]) => run("unshare", podmanCommand(home, ...args));
    expect(await podman("load", "-q", "-i", archive)).toContain(NAME);
    const id = await podman("pull", "-q", "--tls-verify=false", remote("ours"));
    expect(`sha256:${id.trim()}`).toBe(image.id);
    await podman("push", "-q", "--tls-verify=false", NAME, remote("podman"));
    await pulled("podman");
    for (const format of ["oci-archive", "docker-archive"]) {
      await podman("save", "-q", `--format=${format}`, "-o", `${home}/${format}`, NAME);
      expect((await loaded(`${home}/${format}`)).tags).toEqual([NAME]);
    }
    const [before, after] = [await ours.unpack(NAME), await fresh.unpack(NAME)];
    await using expected = await mountOverlay(before.lowerDirectories, scratch.path());
    await using actual = await mountOverlay(after.lowerDirectories, scratch.path());
    expect(describeTree(actual.path)).toEqual(describeTree(expected.path));
  });
});
