import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { expect, it, onTestFinished, vi } from "vitest";
import { ImageService } from "./image-service.js";

function startService() {
  const root = mkdtempSync(join(tmpdir(), "flotilla-image-service-"));
  const socket = join(root, "images.sock");
  const paths = { directory: join(root, "images"), daemonSocket: join(root, "api.sock"), socket };
  const settings = { ...paths, missing: ["crun"], mirrors: {}, insecureRegistries: [] };
  const service = new ImageService(settings, pino({ level: "silent" }));
  onTestFinished(async () => {
    await service.close();
    rmSync(root, { recursive: true });
  });
  // Each process creates the socket again.
  const startedAt = () => statSync(socket).ctimeMs;
  return { job: () => service.run("collect", { drop: [] }), startedAt };
}

it("replaces a process that is never idle, and loses no job", async () => {
  const { job, startedAt } = startService();
  await job();
  const firstStart = startedAt();
  for (let round = 0; round < 20; round++) await Promise.all(Array.from({ length: 7 }, job));
  expect(startedAt()).not.toBe(firstStart);
});

it("ends a process soon after its job, unless jobs recur", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const { job, startedAt } = startService();
  async function startOfJobAfter(ms) {
    vi.advanceTimersByTime(ms);
    await job();
    return startedAt();
  }

  const first = await startOfJobAfter(0);
  expect(await startOfJobAfter(19_000)).toBe(first);
  const second = await startOfJobAfter(21_000);
  expect(second).not.toBe(first);
  expect(await startOfJobAfter(290_000)).toBe(second);
  expect(await startOfJobAfter(310_000)).not.toBe(second);
});
