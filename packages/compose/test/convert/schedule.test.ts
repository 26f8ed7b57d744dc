import { loadUnit, nextDate, parseCalendar, parseUnitFile } from "@flotilla/units";
import { expect, it } from "vitest";
import { convert, web } from "./support.js";

const scheduled = (schedule: unknown, more = "") =>
  web(`x-flotilla: { schedule: ${JSON.stringify(schedule)} }\n${more}`);

it("makes the service a job, and adds a timer that starts it", async () => {
  const { mode, instances, timer } = (await convert(scheduled("daily"))).of("web");
  expect(mode).toBe("job");
  expect(loadUnit(timer.unit, parseUnitFile(timer.content)).unit.timer.unit).toBe(instances[0]);
  expect((await convert(scheduled("daily", "scale: 0"))).of("web").timer).toBeUndefined();
});

// 1 January 2026 is a Thursday.
it.each([
  ["30 2 * * *", ["01-01 02:30", "01-02 02:30", "01-03 02:30"]],
  ["*/20 * * * *", ["01-01 00:20", "01-01 00:40", "01-01 01:00"]],
  ["0 9-17/4 * * *", ["01-01 09:00", "01-01 13:00", "01-01 17:00"]],
  ["0 6 * * sun-mon", ["01-04 06:00", "01-05 06:00", "01-11 06:00"]],
  ["0 6 * * 6-7", ["01-03 06:00", "01-04 06:00", "01-10 06:00"]],
  ["0 6 */10 feb *", ["02-01 06:00", "02-11 06:00", "02-21 06:00"]],
  ["0 6 3 * 1", ["01-03 06:00", "01-05 06:00", "01-12 06:00"]],
  ["@weekly", ["01-04 00:00", "01-11 00:00", "01-18 00:00"]],
  [
    ["Fri 10:00", "0 8 4 * *"],
    ["01-02 10:00", "01-04 08:00", "01-09 10:00"],
  ],
])("runs %j at the times that cron and systemd do", async (schedule, expected) => {
  const { content } = (await convert(scheduled(schedule))).of("web").timer;
  const calendars = parseUnitFile(content)
    .values("Timer", "OnCalendar")
    .map((text) => parseCalendar(`${text} UTC`));
  let time = new Date("2026-01-01T00:00:00Z");
  const times = expected.map(() => {
    time = new Date(Math.min(...calendars.map((one) => +nextDate(one, time))));
    return time.toISOString().slice(5, 16).replace("T", " ");
  });
  expect(times).toEqual(expected);
});

it.each([
  [scheduled("61 * * * *"), /x-flotilla\.schedule.*not a valid schedule/s],
  [scheduled("0 0 2 * * *"), /not a valid schedule/],
  [scheduled("@reboot"), /not a valid schedule/],
  [scheduled(""), /not a valid schedule/],
  [scheduled("daily", "scale: 2"), /one container/],
  [scheduled("daily", "deploy: { mode: global }"), /one container/],
  [`${scheduled("daily")}\n  db: { image: db, depends_on: [web] }`, /db would wait/],
])("refuses %j", async (text, message) => {
  await expect(convert(text)).rejects.toThrow(message);
});
