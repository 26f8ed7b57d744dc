import { mkdtemp, rename, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { nextDate, parseCalendar } from "@flotilla/units";
import { expect, it, onTestFinished } from "vitest";
import { FakeClock } from "../../test/support/fake-clock.js";
import { type ClockChange, ClockWatch } from "./clock-watch.js";

const POLL_MS = 2_000;

async function putZone(file: string, zone: string): Promise<void> {
  await symlink(`/usr/share/zoneinfo/${zone}`, `${file}.new`);
  await rename(`${file}.new`, file);
}

const noonOf = (watch: ClockWatch): string | undefined =>
  nextDate(parseCalendar("12:00"), new Date(Date.UTC(2026, 0, 1)), watch.zones)?.toISOString();

it("reports clock and time zone changes while it has a listener", async () => {
  const folder = await mkdtemp(join(tmpdir(), "flotilla-clock-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const zoneFile = join(folder, "localtime");
  await putZone(zoneFile, "UTC");
  const clock = new FakeClock(Date.UTC(2026, 0, 1));
  const watch = new ClockWatch(clock, { zoneFile });
  const changes: ClockChange[] = [];
  const leave = watch.add((change) => changes.push(change));
  clock.pass(POLL_MS * 10);
  expect(changes).toEqual([]);
  clock.set(clock.now() + 100);
  clock.pass(POLL_MS * 2);
  expect(changes).toEqual([{ clock: true, zone: false }]);
  await putZone(zoneFile, "Asia/Tokyo");
  clock.pass(POLL_MS * 2);
  expect(changes.slice(1)).toEqual([{ clock: false, zone: true }]);
  expect(noonOf(watch)).toBe("2026-01-01T03:00:00.000Z");
  leave();
  clock.set(0);
  clock.pass(POLL_MS * 2);
  expect(changes).toHaveLength(2);
  // A caller sees the new zone even before it adds a listener again.
  await putZone(zoneFile, "UTC");
  expect(noonOf(watch)).toBe("2026-01-01T12:00:00.000Z");
});
