import { expect, it, onTestFinished, vi } from "vitest";
import { ProgressLines, SLOW_MS } from "./progress-lines.js";

const times = (count, status) => Array(count).fill(status);

/** Returns the lines of an `up` in which the replicas of `web` go through these lists of statuses. */
const linesOf = (initial, ...later) => linesAtPace(0, initial, later);

/** Like {@link linesOf}, if each list lasts for `stepMs`. */
function linesAtPace(stepMs, initial, later) {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => vi.useRealTimers());
  const infoOf = (statuses, isLast) => ({
    action: "up",
    phase: isLast ? "done" : "running",
    services: [{ service: "web", action: "create", state: isLast ? "done" : "applying" }],
    containers: statuses.map((status, index) => ({
      service: "web",
      name: `web-${index + 1}`,
      unit: `shop-web@${index + 1}.service`,
      machineName: "m1",
      restarts: 0,
      status,
    })),
  });
  const plan = { services: [], containers: [] };
  const progress = new ProgressLines({ deployment: infoOf(initial, false), plan });
  return later
    .flatMap((statuses) => {
      vi.advanceTimersByTime(stepMs);
      return progress.next(infoOf(statuses, statuses === later.at(-1)));
    })
    .map(({ text }) => text);
}

it("prints a line for each of ten replicas", () => {
  expect(linesOf([], times(10, "running"))).toHaveLength(10);
});

it("prints only the result of a quick restart", () => {
  expect(linesOf(["healthy"], ["stopping"], ["starting"], ["healthy"])).toEqual([
    "web-1: healthy on m1",
  ]);
});

it("says once that a start is slow", () => {
  const steps = [["starting"], ["starting"], ["starting"], ["healthy"]];
  expect(linesAtPace(SLOW_MS, [], steps)).toEqual([
    "web-1: still starting on m1",
    "web-1: healthy on m1",
  ]);
});

it("prints the status in which a deployment leaves a container", () => {
  expect(linesOf([], ["starting"], ["starting"])).toEqual(["web-1: starting on m1"]);
});

it("sums up 150 replicas that start one by one", () => {
  const steps = Array.from({ length: 151 }, (_, up) => [
    ...times(up, "running"),
    ...times(150 - up, "starting"),
  ]);
  expect(linesOf([], ...steps)).toEqual(
    [30, 60, 90, 120, 150].map((count) => `web: ${count} of 150 running`),
  );
});

it("names the first replicas that fail, and counts the others", () => {
  expect(linesOf([], [...times(35, "running"), ...times(5, "failed")])).toEqual([
    "web-36: failed on m1",
    "web-37: failed on m1",
    "web-38: failed on m1",
    "web: 35 of 40 running",
    "web: 5 of 40 failed",
  ]);
});

it("counts only the replicas that scaling adds or removes", () => {
  expect(linesOf(times(20, "running"), times(22, "running"))).toEqual(["web: 2 newly running"]);
  expect(linesOf(times(20, "running"), times(2, "running"))).toEqual(["web: 18 removed"]);
});
