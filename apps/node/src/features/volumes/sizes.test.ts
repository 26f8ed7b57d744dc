import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { expect, it, onTestFinished, vi } from "vitest";
import { sectorsWritten } from "./disk-writes.js";
import { VolumeSizes } from "./sizes.js";

// Other processes write to the real disk.
vi.mock("./disk-writes.js", () => ({ sectorsWritten: vi.fn() }));

it.each([
  { disk: "has had no write", counts: [7, 7], isWalked: false },
  { disk: "has had a write", counts: [7, 8], isWalked: true },
  { disk: "has no counter", counts: [undefined, undefined], isWalked: true },
])("walks a volume whose disk $disk: $isWalked", async ({ counts, isWalked }) => {
  const path = mkdtempSync(join(tmpdir(), "flotilla-sizes-"));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const log = pino({ level: "silent" });
  const sizes = new VolumeSizes({ pathOf: () => path }, new AbortController().signal, log);
  const copy = { name: "data", id: "1" };

  /** Rounds do not overlap, so a second look at the counter shows that the first round has ended. */
  async function measureWith(count) {
    sectorsWritten.mockReset().mockResolvedValue(count);
    await vi.waitUntil(() => {
      sizes.keepFresh([copy], 0);
      return sectorsWritten.mock.calls.length > 1;
    }, 10_000);
  }

  await measureWith(counts[0]);
  expect(sizes.of(copy)).toBeLessThan(1_000_000);
  writeFileSync(join(path, "file"), Buffer.alloc(2_000_000, 1));
  await measureWith(counts[1]);
  expect(sizes.of(copy) > 1_000_000).toBe(isWalked);
});
