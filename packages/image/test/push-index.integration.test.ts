import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type ImageStore, parsePlatform } from "../src/index.js";
import { MediaType } from "../src/oci/media-types.js";
import { createRegistryClient } from "../src/registry/index.js";
import { installed } from "./support/host.js";
import { file, stream, tar } from "./support/images.js";
import { startRegistry } from "./support/peers.js";
import { expectFailure, useScratch } from "./support/stores.js";

const scratch = useScratch();
const PLATFORMS = ["linux/amd64", "linux/arm64", "linux/arm/v6", "linux/arm/v7"].map(parsePlatform);

describe.runIf(installed("docker-registry", "skopeo"))("pushIndex", () => {
  const client = createRegistryClient();
  const images = [];
  let registry: Awaited<ReturnType<typeof startRegistry>>;
  let store: ImageStore;

  beforeAll(async () => {
    [registry, store] = [await startRegistry(scratch.path()), await scratch.open()];
    for (const platform of PLATFORMS) {
      const layer = await store.createLayer(stream(tar([file("cpu", JSON.stringify(platform))])));
      images.push(await store.createImage({ layers: [layer], platform }));
    }
  });
  afterAll(async () => {
    await client.close();
    await registry?.stop();
  });

  it("gives skopeo and our own pull the image of each platform", async () => {
    const name = `${registry.host}/web:1`;
    const web = client.repository(name);
    const index = await store.pushIndex(
      images.map(({ digest }) => digest),
      web,
      { tag: "1" },
    );
    expect(index.mediaType).toBe(MediaType.ociIndex);
    const other = await scratch.open();
    for (const [at, platform] of PLATFORMS.entries()) {
      const { architecture, variant = "" } = platform;
      const choice = [`--override-arch=${architecture}`, `--override-variant=${variant}`];
      const inspect = ["inspect", "--tls-verify=false", `docker://${name}`];
      const { stdout } = await promisify(execFile)("skopeo", [...choice, ...inspect]);
      expect(JSON.parse(stdout)).toMatchObject({
        Digest: index.digest,
        Layers: [images[at].layers[0].digest],
      });
      const pulled = await other.pull(web, "1", { platform, unpack: false });
      expect(pulled).toMatchObject({ digest: images[at].digest, indexDigests: [index.digest] });
    }
  });

  it("refuses two images of one platform, and none, before it uploads anything", async () => {
    const empty = client.repository(`${registry.host}/empty`);
    const twin = await store.createImage({ platform: parsePlatform("linux/arm64/v8") });
    const pushed = store.pushIndex([images[1].digest, twin.digest], empty);
    await expectFailure(pushed, "invalid-argument", /two images for linux\/arm64/);
    await expectFailure(store.pushIndex([], empty), "invalid-argument");
    expect(await empty.hasBlob(images[1].layers[0], {})).toBe(false);
  });
});
