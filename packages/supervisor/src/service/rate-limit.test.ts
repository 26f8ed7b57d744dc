import { parseUnitFile, parseUnitName } from "@flotilla/units";
import { expect, it } from "vitest";
import { UnitSettings } from "../settings/unit-settings.js";
import { RateLimit } from "./rate-limit.js";

const [ERROR, INFORMATION] = [3, 6];

function limitOf(section: string, reported: string[] = []): RateLimit | undefined {
  const file = parseUnitFile(`[Service]\n${section}`);
  const settings = new UnitSettings(parseUnitName("a.service"), file, {});
  return RateLimit.of(settings, (message) => reported.push(message));
}

it("limits lines per interval, counts errors separately, and reports suppressed lines", () => {
  const reported: string[] = [];
  const limit = limitOf("LogRateLimitIntervalSec=10\nLogRateLimitBurst=2\n", reported);
  const admitted = [1, 2, 1].map((lines) => limit?.admit(INFORMATION, 0, lines));
  expect(admitted).toEqual([1, 1, 0]);
  expect(limit?.admit(ERROR, 4, 1)).toBe(1);
  expect(limit?.admit(INFORMATION, 10_001, 5)).toBe(2);
  expect(reported).toEqual(["Suppressed 2 messages."]);
  limit?.flush();
  expect(reported.slice(1)).toEqual(["Suppressed 3 messages."]);
});

it("applies only if configured, with journald's defaults for unset values", () => {
  expect(limitOf("")).toBeUndefined();
  expect(limitOf("LogRateLimitBurst=0\n")).toBeUndefined();
  const limit = limitOf("LogRateLimitBurst=1\n");
  expect([0, 30_000, 30_001].map((now) => limit?.admit(ERROR, now, 1))).toEqual([1, 0, 1]);
});
