import { expect, it } from "vitest";
import { OutageClock } from "./outage-clock.js";

/** Each look is `SECOND STEP`, where the step may be `serves`, and then `unannounced` or `failed`. */
function measure(...looks: string[]) {
  const clock = new OutageClock(30_000, 0);
  for (const look of looks) {
    const [second, step, ...flags] = look.split(" ");
    const observation = {
      step: step === "serves" ? undefined : step,
      isAwaited: !flags.includes("unannounced"),
      hasFailed: flags.includes("failed"),
    };
    clock.observe(observation, Number(second) * 1_000);
  }
  return clock.measurement();
}

it("reports nothing if the successor serves within the wait", () => {
  expect(measure("2 start", "9 check", "29 serves", "90 serves unannounced")).toBeUndefined();
});

it.each([
  ["slow-stop", ["25 start", "40 check", "42 serves"]],
  ["slow-start", ["2 start", "40 check", "42 serves"]],
  ["late-health-check", ["2 start", "4 check", "42 serves"]],
])("counts the time beyond the wait, and blames the longest step: %s", (cause, looks) => {
  expect(measure(...looks)).toEqual({ refusedMs: 12_000, refusingSinceMs: undefined, cause });
});

it("counts from the failure of a release, which ends the wait", () => {
  const looks = ["2 start", "5 start failed unannounced"];
  expect(measure(...looks)).toMatchObject({ refusedMs: 0, refusingSinceMs: 5_000 });
  expect(measure(...looks, "12 serves unannounced", "60 serves unannounced")).toEqual({
    refusedMs: 7_000,
    refusingSinceMs: undefined,
    cause: "failed-release",
  });
});

it("adds up the crashes of a successor that serves in between", () => {
  const crash = (second: number) => `${second} start failed unannounced`;
  const looks = ["3 serves", crash(10), "12 serves", crash(40), "43 serves"];
  expect(measure(...looks).refusedMs).toBe(5_000);
});
