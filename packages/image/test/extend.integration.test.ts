import { mkdirSync, writeFileSync } from "node:fs";
import { checkContainerSupport, createRuntime } from "@flotilla/container";
import { canMount } from "@flotilla/test-support/abilities";
import { expect, it, onTestFinished, vi } from "vitest";
import { packPath } from "../src/build/context/index.js";
import { ImageError } from "../src/index.js";
import { digestOf } from "../src/oci/digest.js";
import { lockDirectory } from "../src/store/lock.js";
import * as snapshots from "../src/store/snapshots.js";
import * as syscalls from "../src/system/syscalls.js";
import { expectFailure, filesOf, useScratch } from "./support/stores.js";

const scratch = useScratch();

function layerWith(store, text) {
  const directory = scratch.path();
  mkdirSync(directory);
  writeFileSync(`${directory}/version`, text);
  return store.createLayer(packPath(directory, { name: "app", reproducible: true }));
}

function pretend(platform) {
  const real = process.platform;
  Object.defineProperty(process, "platform", { value: platform });
  onTestFinished(() => void Object.defineProperty(process, "platform", { value: real }));
}

it("extends the parent's configuration as a Dockerfile would", async () => {
  const store = await scratch.open();
  const base = { Env: ["PATH=/bin", "A=1"], WorkingDir: "/srv", Cmd: ["sh"], Labels: { a: "1" } };
  const { digest: parent } = await store.createImage({ config: base });
  const configOf = async (options) =>
    (await store.createImage({ parent, ...options })).config.config;

  const changes = { Cmd: ["web"], Env: ["A=2"], Labels: { b: "2" }, WorkingDir: undefined };
  expect(await configOf({ extendConfig: changes })).toEqual({
    Env: ["PATH=/bin", "A=2"],
    WorkingDir: "/srv",
    Cmd: ["web"],
    Labels: { a: "1", b: "2" },
  });
  expect((await configOf({ extendConfig: { Entrypoint: ["web"] } })).Cmd).toBeUndefined();
  expect(await configOf({ config: { Cmd: ["web"] } })).toEqual({ Cmd: ["web"] });
});

it.skipIf(process.platform !== "linux")("locks the store on a machine without Perl", async () => {
  vi.spyOn(syscalls, "hasHelper").mockReturnValue(false);
  const helper = vi.spyOn(syscalls, "runSyscalls");
  onTestFinished(() => void vi.restoreAllMocks());
  const directory = scratch.path();
  mkdirSync(directory);
  const lock = await lockDirectory(directory);
  await expect(lockDirectory(`${directory}/.`)).rejects.toMatchObject({ code: "in-use" });
  await lock.close();
  await (await lockDirectory(directory)).close();
  expect(helper).not.toHaveBeenCalled();
});

it("pulls without unpacking on a system other than Linux", async () => {
  const [source, store] = [await scratch.open(), await scratch.open()];
  await source.createImage({ layers: [await layerWith(source, "1")], tags: ["a"] });
  pretend("darwin");
  await store.pull(source.source, "a");
  expect(filesOf(store).snapshots).toEqual([]);
});

function pretendNotRoot() {
  vi.spyOn(process, "geteuid").mockReturnValue(1000);
  onTestFinished(() => void vi.restoreAllMocks());
}

it.skipIf(!canMount)("unpacks and verifies without root where it may", async () => {
  const [source, store] = [await scratch.open(), await scratch.open()];
  const layer = await layerWith(source, "1");
  await source.createImage({ layers: [layer], tags: ["a"] });
  const forged = { ...layer, diffId: digestOf(Buffer.from("other")) };
  await source.createImage({ layers: [forged], tags: ["forged"] });
  pretendNotRoot();
  await store.pull(source.source, "a");
  expect(filesOf(store).snapshots).toHaveLength(1);
  await expectFailure(store.pull(source.source, "forged"), "digest-mismatch");
});

it.skipIf(process.platform !== "linux")("pulls without root where it may not unpack", async () => {
  const [source, store] = [await scratch.open(), await scratch.open()];
  const layer = await layerWith(source, "1");
  await source.createImage({ layers: [layer], tags: ["a"] });
  pretendNotRoot();
  vi.spyOn(snapshots, "unpackLayer").mockRejectedValue(new ImageError("io", "EPERM: fchown"));
  await expectFailure(store.pull(source.source, "a", { unpack: true }), "io");
  const statuses = [];
  await store.pull(source.source, "a", { onProgress: ({ status }) => statuses.push(status) });
  expect(filesOf(store).blobs).toContain(layer.digest);
  expect(statuses.at(-1)).toMatch(/done|exists/);
});

it.skipIf(!canMount)("refuses unpacked layers in the wrong order", async ({ skip }) => {
  const store = await scratch.open();
  const unpacked = await store.unpack([
    await layerWith(store, "old"),
    await layerWith(store, "new"),
  ]);
  expect(Buffer.from(await store.readFile(unpacked, "/app/version")).toString()).toBe("new");
  const reversed = { lowerDirectories: unpacked.layers, upperDirectory: scratch.path() };
  await expect(store.readFile(reversed, "/app/version")).rejects.toThrow("base layer first");
  await expect(store.diff(reversed)).rejects.toThrow("base layer first");

  skip(!(await checkContainerSupport()).available, "needs containers");
  await using runtime = await createRuntime({ directory: scratch.path() });
  const sandbox = await runtime.create({ id: "order.service", notify: false });
  const root = { layers: unpacked.lowerDirectories, upper: scratch.path(), work: scratch.path() };
  const container = { root, network: "none" };
  const started = sandbox.exec({ path: "/a", argv: ["a"], environment: {}, container });
  await expect(started).rejects.toThrow("pass the layers of unpack's result");
});
