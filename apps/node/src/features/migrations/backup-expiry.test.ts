import { mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { expect, it, onTestFinished, vi } from "vitest";
import { BackupExpiry } from "./backup-expiry.js";

const DAY_MS = 86_400_000;

it("deletes each backup after 30 days, and has a timer only while one is left", async () => {
  const root = mkdtempSync(join(tmpdir(), "flotilla-expiry-"));
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"] });
  onTestFinished(() => {
    vi.useRealTimers();
    rmSync(root, { recursive: true });
  });
  const directory = join(root, "backups");
  await using expiry = new BackupExpiry(directory, pino({ level: "silent" }));
  await expiry.check();
  expect(vi.getTimerCount()).toBe(0);

  mkdirSync(directory);
  const ages = { "before-1Z.db": 31, "resumed.db.new": 31, notes: 31, "before-2Z.json": 29 };
  for (const [name, days] of Object.entries(ages)) {
    const time = new Date(Date.now() - days * DAY_MS);
    writeFileSync(join(directory, name), "");
    utimesSync(join(directory, name), time, time);
  }
  await expiry.check();
  expect([readdirSync(directory), vi.getTimerCount()]).toEqual([["before-2Z.json", "notes"], 1]);

  vi.advanceTimersByTime(DAY_MS + 1);
  await vi.waitFor(() => expect(readdirSync(directory)).toEqual(["notes"]));
  await expiry.check();
  expect(vi.getTimerCount()).toBe(0);
});
