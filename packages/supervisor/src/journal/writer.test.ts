import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { systemClock } from "../clock.js";
import { decodeEntries } from "./entry.js";
import { listSegments, readBlocks } from "./segments.js";
import { JournalWriter } from "./writer.js";

it("reports entries lost while the previous loss report was being written", async () => {
  const directory = await mkdtemp(join(tmpdir(), "flotilla-journal-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const limits = { segmentBytesMax: 1 << 30, segmentMsMax: 1e9, segmentsMax: 2 };
  const writer = new JournalWriter("a.service", directory, limits, systemClock);
  const origin = { timestamp: 0, source: "stdout", identifier: "a", pid: 1, priority: 6 } as const;
  // The first fills what may wait, so that the second is lost.
  const loseOne = (): void => {
    writer.append(origin, ["x".repeat(4 << 20)]);
    writer.append(origin, ["lost"]);
  };
  writer.append(origin, ["the file is open"]);
  await writer.flush();
  loseOne();
  const flushed = writer.flush();
  // No I/O ends between these steps: they lead into the middle of the write.
  for (let step = 0; step < 100; step += 1) await Promise.resolve();
  loseOne();
  await flushed;
  await writer.close();
  const reported: string[] = [];
  for (const { path } of await listSegments(directory)) {
    for await (const { text } of readBlocks(path, 0)) {
      reported.push(...decodeEntries("a.service", text).map(({ message }) => message));
    }
  }
  expect(reported.filter((message) => / lost: /.test(message))).toHaveLength(2);
});
