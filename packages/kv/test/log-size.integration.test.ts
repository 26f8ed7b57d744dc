import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { startMember } from "../src/index.js";

const MEBIBYTE = 2 ** 20;

it("keeps the log within a few times snapshotBytes, also with values larger than a segment", async () => {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-log-size-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const member = await startMember({ storage: { directory }, snapshotBytes: 2 * MEBIBYTE });
  onTestFinished(() => member.stop());

  const log = join(directory, "log");
  const sizeOf = (name) => statSync(join(log, name), { throwIfNoEntry: false })?.size ?? 0;
  async function logBytesAfterPut(bytes) {
    await member.local.put("key", Buffer.alloc(bytes));
    return readdirSync(log).reduce((sum, name) => sum + sizeOf(name), 0);
  }

  for (let count = 0; count < 12; count++) await logBytesAfterPut(1.25 * MEBIBYTE);
  // Snapshots lag behind a burst, and only further writes start the next ones.
  await expect
    .poll(() => logBytesAfterPut(100_000), { timeout: 50_000 })
    .toBeLessThan(10 * MEBIBYTE);
}, 90_000);
