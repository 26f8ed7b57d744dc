import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { rmSync, statfsSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { canMount } from "@flotilla/test-support/abilities";
import { beforeAll, describe, expect, it } from "vitest";
import type { ImageStore } from "../src/index.js";
import { describeTree, mount, run } from "./support/host.js";
import { file, MemorySource, tar } from "./support/images.js";
import {
  expectConsistent,
  expectFailure,
  filesOf,
  NO_FILES,
  useScratch,
} from "./support/stores.js";

const bundle = createRequire(import.meta.url)("../src/worker/from-source.cjs");
const scratch = useScratch();

/** How many evenly spaced points to try. `KILLS=100` tries all of them. */
const KILLS = Number(process.env["KILLS"] ?? 4);

describe.runIf(canMount)("SIGKILL", { timeout: 120_000 + KILLS * 5_000 }, () => {
  const source = new MemorySource();
  let full: string;
  let expected: unknown;

  async function contentOf(store: ImageStore) {
    return (await store.unpack("app")).lowerDirectories.map((path) =>
      Object.entries(describeTree(path)).map(([name, { mode, content }]) => [name, mode, content]),
    );
  }

  beforeAll(async () => {
    const files = Array.from({ length: 40 }, (_, i) => file(`d/${i}`, randomBytes(40_000)));
    source.image("app", [tar(files), tar([file("d/.wh.1"), file("new")])]);
    await using store = await scratch.open();
    await store.pull(source, "app", { tag: "app" });
    expected = await contentOf(store);
    full = store.directory;
  });

  async function runChild(directory: string, step: number, ...rest: string[]) {
    const program = bundle(join(import.meta.dirname, "crash/main.ts"));
    const child = spawn(process.execPath, [program, directory, String(step), ...rest], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    const [output, [status, signal]] = await Promise.all([text(child.stdout), once(child, "exit")]);
    if (signal === null) expect(status).toBe(0);
    return { signal, steps: Number(output) };
  }

  async function killEverywhere(prepare: () => Promise<string>, ...rest: string[]) {
    const { steps } = await runChild(await prepare(), 1_000, ...rest);
    expect(steps).toBeGreaterThan(8);
    const count = Math.min(KILLS, steps);
    for (let i = 0; i < count; i++) {
      const directory = await prepare();
      const step = Math.ceil(((i + 0.5) * steps) / count);
      expect((await runChild(directory, step, ...rest)).signal).toBe("SIGKILL");
      await using store = await scratch.open({ directory });
      await expectConsistent(store);
      if (!(await store.get("app"))) await store.pull(source, "app", { tag: "app" });
      expect(await contentOf(store), `killed at step ${step}`).toEqual(expected);
      await store.prune({ all: true });
      expect(filesOf(store)).toEqual(NO_FILES);
    }
  }

  it("during a pull leaves the store consistent", () =>
    killEverywhere(async () => scratch.path(), full));

  it("during a prune leaves the store consistent", () =>
    killEverywhere(async () => {
      const copy = scratch.path();
      await run("cp", ["-a", full, copy]);
      return copy;
    }));
});

describe.runIf(canMount)("a full disk", () => {
  const source = new MemorySource();
  source.image("small", [tar([file("a")])]);
  source.image("big-blob", [tar([file("a", randomBytes(9_000_000))])]);
  source.image("big-content", [tar([file("a", Buffer.alloc(30_000_000))])]);

  it("fails a pull, gives the space back, and still allows a restart and a prune", async () => {
    await using disk = await mount("tmpfs", "size=8m", scratch.path());
    const options = { directory: `${disk.path}/store`, limits: { minFreeBytes: 0 } };
    await using store = await scratch.open(options);
    const { digest } = await store.pull(source, "small", { tag: "small" });
    const before = filesOf(store);
    for (const name of ["big-blob", "big-content"]) {
      await expectFailure(store.pull(source, name), "no-space", /no space left.*ENOSPC/);
      expect(filesOf(store)).toEqual(before);
    }

    const filler = `${disk.path}/filler`;
    expect(() => writeFileSync(filler, Buffer.alloc(9_000_000))).toThrow(/ENOSPC/);
    await expectFailure(store.tag("small", "other"), "no-space");
    await store.close();
    await using reopened = await scratch.open(options);
    expect((await reopened.pull(source, digest, { tag: "small" })).tags).toEqual(["small"]);
    await reopened.prune({ all: true });
    expect(filesOf(reopened)).toEqual(NO_FILES);
    rmSync(filler);
    expect((await reopened.pull(source, "small")).digest).toBe(digest);
  });

  it("is not filled in the first place", async () => {
    await using disk = await mount("tmpfs", "size=8m", scratch.path());
    await using store = await scratch.open({ directory: `${disk.path}/store` });
    await expectFailure(store.pull(source, "big-blob"), "no-space", /must stay free/);
    expect(statfsSync(disk.path).bavail).toBe(statfsSync(disk.path).blocks);
  });
});
