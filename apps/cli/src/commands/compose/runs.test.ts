import { expect, it } from "vitest";
import { contextOf } from "../../../test/context.js";
import { shortTime } from "../../output/times.js";
import { showRuns } from "./runs.js";

const of = (service: string) => ({ compose: { project: "shop", service } });
const failed = { status: "failed", exitCode: 3, startedAt: 1_000, endedAt: 65_000, machine: "id" };
const REPORT = {
  unit: "report.service",
  ...of("report"),
  nextAt: 900_000,
  runs: [
    { cause: "command", status: "running", startedAt: 90_000, machine: "id" },
    { cause: "timer", ...failed },
  ],
};
const SEEDS = [1, 2].map((i) => ({ unit: `shop-seed@${i}.service`, ...of("seed"), runs: [] }));

async function print(services: string[], format?: "json") {
  const api = {
    machines: async () => [{ id: "id", name: "n1" }],
    units: async () => [
      { name: "web.service", ...of("web") },
      { name: "report.service", ...of("report") },
      { name: "report.timer", ...of("report.timer") },
    ],
    async runs({ unit }) {
      if (unit === undefined) return [REPORT, ...SEEDS];
      return unit.startsWith("report.") ? [REPORT] : [];
    },
  };
  const { context, printed } = contextOf(api, format);
  await showRuns(context, "shop", services);
  return printed.join("\n");
}

it("prints each job's next time and its runs", async () => {
  const rows = (await print([])).split("\n").map((line) => line.split(/\t+| {2,}/));
  expect(rows).toEqual([
    ["JOB", "CAUSE", "TIME", "DURATION", "MACHINE", "RESULT"],
    ["report", "timer", shortTime(900_000), "-", "-", "scheduled"],
    ["report", "command", shortTime(90_000), "-", "n1", "running"],
    ["report", "timer", shortTime(1_000), "1min 4s", "n1", "failed (3)"],
    ["seed-1", "-", "-", "-", "-", "never run"],
    ["seed-2", "-", "-", "-", "-", "never run"],
  ]);
});

it("lists a job once if it and its timer are named", async () => {
  expect(JSON.parse(await print(["report", "report.timer"], "json"))).toEqual([REPORT]);
});

it.for([
  ["web", "cannot list the runs of web: it is not a job"],
  ["absent", "project shop has no deployed service absent"],
])("refuses the name %s", async ([name, message]) => {
  await expect(print([name])).rejects.toThrow(message);
});
