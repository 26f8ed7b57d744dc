import { expect, it } from "vitest";
import { settingInWords } from "./schedule-text.js";

it.for([
  [undefined, "off"],
  ["notify daily", "only reported, daily"],
  ["*-*-* *:*", "every minute"],
  ["*-*-* *:0/15", "every 15 minutes"],
  ["*-*-* 0/6:0", "every 6 hours"],
  ["*-*-* 3:0", "every day at 03:00"],
  ["Sun 03:00 Europe/Berlin", "every Sun at 03:00 Europe/Berlin"],
  ["Mon..Fri *-*-* 4:30", "every Mon to Fri at 04:30"],
  ["*-*-01 5:00", "on day 1 of each month at 05:00"],
  ["*-1,7-1 0:0", "on a custom schedule"],
  ["Sun *-*-* *:0", "on a custom schedule"],
])("%s is %s", ([setting, expected]) => {
  expect(settingInWords(setting)).toBe(expected);
});
