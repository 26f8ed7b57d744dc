import { once } from "node:events";
import { mkdirSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { checkpointCapture } from "./checkpoint-capture.js";
import { CheckpointDisk } from "./checkpoint-disk.js";

const GIB = 2 ** 30;
const { signal } = new AbortController();

const data = vi.hoisted(() => ({ bytes: 0, isLive: false }));
vi.mock("../../volumes/index.js", async (original) => ({
  ...(await original()),
  freeBytes: async () => 2 ** 50,
  diskUsage: async () => data.bytes,
  canCopyLive: async () => data.isLive,
}));

it("takes much data by default only if it can be copied before the pause", async () => {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "default-pause-")));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const path = join(root, "share");
  mkdirSync(path);
  const local = { disk: { pool: { directory: join(root, "data/volumes/.pool") } } };
  const disk = new CheckpointDisk(local, join(root, "data"), () => []);
  const parts = [{ name: path, path, machine: "m1", method: "copy", pause: "freeze" }];
  const check = (facts, isDefault = true) => {
    Object.assign(data, facts);
    return disk.space.check({ parts, isDefault }, signal);
  };

  const share = { bytes: 9 * GIB, isLive: false };
  await expect(check(share)).rejects.toThrow("would pause until all 9 GiB are copied");
  expect(await check(share, false)).toEqual({ [path]: 9 * GIB });
  expect(await check({ ...share, isLive: true })).toEqual({ [path]: 9 * GIB });
  expect(await check({ ...share, bytes: GIB / 2 })).toEqual({ [path]: GIB / 2 });
});

it.each([
  ["gives up a default checkpoint", true, "its containers would be paused for more than a minute"],
  ["completes a requested checkpoint", false, "copied"],
])("%s whose copy takes an hour in the pause", async (_, isDefault, expected) => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  async function copy(_id, _part, stop: AbortSignal) {
    await Promise.race([once(stop, "abort"), vi.advanceTimersByTimeAsync(3_600_000)]);
    stop.throwIfAborted();
  }
  const machine = {
    disk: { parts: { openCopy: async () => undefined, copy } },
    writerStops: { running: () => [{ name: { name: "web.service" } }] },
    freeze: async () => ({ thaw: async () => 1 }),
  };
  const parts = [{ name: "/mnt/share", machine: "m1", method: "copy", pause: "freeze" }];
  await using capture = checkpointCapture(machine, "id", { parts, isDefault }, signal);

  await capture.freeze();
  const outcome = await capture.copyLast().then(
    () => "copied",
    (error) => error.message,
  );
  expect(outcome).toBe(expected);
});
