import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { expect, it, onTestFinished, vi } from "vitest";
import { HostSync } from "./host-sync.js";

function start() {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-host-sync-"));
  const host = { apply: vi.fn(async () => {}), flushStaleFlows: vi.fn(async () => {}) };
  const wanted = { containers: ["a"] };
  const kernel = new HostSync({
    host,
    directory,
    desired: () => structuredClone(wanted),
    onApplied: async () => {},
    log: pino({ level: "silent" }),
  });
  onTestFinished(async () => {
    await kernel.idle();
    rmSync(directory, { recursive: true });
  });
  return { host, wanted, kernel };
}

it("applies a state again only to repair the host", async () => {
  const { host, wanted, kernel } = start();
  await kernel.sync();
  await kernel.sync();
  await kernel.sync({ repair: true });
  wanted.containers.push("b");
  await kernel.sync();
  await kernel.idle();

  expect(host.apply.mock.calls).toEqual([
    [{ containers: ["a"] }, { repair: false }],
    [{ containers: ["a"] }, { repair: true }],
    [{ containers: ["a", "b"] }, { repair: false }],
  ]);
  expect(host.flushStaleFlows).toHaveBeenCalledOnce();
});

it("applies the last good state again after a failure, which may have changed the host", async () => {
  const { host, wanted, kernel } = start();
  await kernel.sync();
  wanted.containers.push("b");
  host.apply.mockRejectedValue(new Error("nft failed"));
  await expect(kernel.sync()).rejects.toThrow("nft failed");

  wanted.containers.pop();
  host.apply.mockReset();
  await kernel.sync();
  expect(host.apply).toHaveBeenCalledOnce();
  expect(kernel.failure).toBeUndefined();
});
