import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { canMount } from "@flotilla/test-support/abilities";
import { describe, expect, it } from "vitest";
import { createImageHook, ImageError } from "../src/index.js";
import { file, MemorySource, tar } from "./support/images.js";
import { expectFailure, useScratch } from "./support/stores.js";

const scratch = useScratch();
const UNIT = "web@1.service";

async function setUp() {
  const store = await scratch.open();
  const source = new MemorySource();
  const network = { isDown: false, asked: [] };
  const registry = {
    repository(name: string) {
      network.asked.push(name);
      if (network.isDown) throw new ImageError("unavailable", "the registry is down");
      return Object.assign(source, { reference: name.split("@")[1] ?? "latest" });
    },
  };
  const options = { store, registry, directory: scratch.path() };
  const release = (version: string) =>
    source.image("latest", [tar([file("version", version)])], undefined, {
      config: { Cmd: [version] },
    }).digest;
  return { store, source, network, options, release, hook: createImageHook(options) };
}

function request(image: string, pull?: string, name = UNIT) {
  const { signal } = new AbortController();
  return { name, model: { container: { image, pull } }, signal, progress: () => {} };
}

describe.skipIf(!canMount)("the image hook", () => {
  it("pulls and unpacks, protects the image while it runs, and cleans up", async () => {
    const { store, hook, release, network } = await setUp();
    const digest = release("1");
    expect([hook.applies(request("web").model), hook.applies({})]).toEqual([true, false]);
    const { image } = await hook.prepare(request("web"));
    expect(network.asked).toEqual(["docker.io/library/web:latest"]);
    expect(image).toMatchObject({ digest, config: { Cmd: ["1"] } });

    await store.prune({ all: true });
    expect(`${Buffer.from(await store.readFile(image, "/version"))}`).toBe("1");
    await hook.release(UNIT);
    expect(existsSync(image.writableDirectory)).toBe(false);
    await store.prune({ all: true });
    expect(await store.list()).toEqual([]);
  });

  it.each([
    [undefined, "1", "1"],
    ["missing", "1", "1"],
    ["never", "1", "1"],
    ["newer", "2", "2"],
    ["always", "2", "unavailable"],
  ])("with Pull=%s runs version %s, and without a registry: %s", async (pull, online, offline) => {
    const { hook, release, network } = await setUp();
    const version = () =>
      hook.prepare(request("web", pull)).then(
        ({ image }) => image.config.Cmd[0],
        (error) => error.code,
      );
    release("1");
    await hook.prepare(request("web"));
    release("2");
    expect(await version()).toBe(online);
    network.isDown = true;
    expect(await version()).toBe(offline);
  });

  it("finds a stored image by any of its names, and asks no registry", async () => {
    const { store, source, hook, release, network } = await setUp();
    const digest = release("1");
    const { id } = await store.pull(source, "latest", { tag: "web" });
    for (const name of ["docker.io/library/web:latest", `web@${digest}`, digest, id]) {
      expect((await hook.prepare(request(name))).image.digest).toBe(digest);
    }
    await expectFailure(hook.prepare(request("web:2", "never")), "not-found");
    expect(network.asked).toEqual([]);
  });

  it("adopts a container with its image and changes, but starts a new one without them", async () => {
    const { hook, options, release } = await setUp();
    release("1");
    const { image } = await hook.prepare(request("web"));
    writeFileSync(join(image.writableDirectory, "change"), "");
    release("2");
    await hook.prepare(request("web", "always", "web@2.service"));

    const successor = createImageHook(options);
    expect((await successor.adopt(request("web"))).image).toEqual(image);
    expect(readdirSync(image.writableDirectory)).toEqual(["change"]);
    await successor.prepare(request("web"));
    expect(readdirSync(image.writableDirectory)).toEqual([]);
  });

  it.each(["", "..", "../other.service"])("deletes nothing for the name %j", async (name) => {
    const { hook } = await setUp();
    await expectFailure(hook.release(name), "invalid-argument");
  });
});
