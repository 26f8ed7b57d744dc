import { describe, expect, it } from "vitest";
import { appendLines, BATCH_LINES, EMPTY_LOG, LINES_MAX, resumeTime } from "./log-buffer.js";
import { groupApplications, joinUnits } from "./model.js";
import { addSample } from "./usage.js";

const unit = (name, more = {}) => ({ name, desired: "launched", global: false, ...more });
const state = (name, more = {}) => ({
  name,
  machine: "a",
  active: "active",
  sub: "running",
  ...more,
});

describe("conditions", () => {
  it.each([
    [{}, {}, "good", "running"],
    [{}, { health: "healthy" }, "good", "healthy"],
    [{}, { health: "unhealthy" }, "bad", "unhealthy"],
    [{}, { active: "failed" }, "bad", "failed"],
    [{}, { active: "activating", sub: "auto-restart" }, "bad", "restarting"],
    [{}, { active: "inactive", notStarted: "dependency" }, "bad", "not started"],
    [{}, { active: "inactive" }, "busy", "waiting"],
    [{}, undefined, "busy", "pending"],
    [{ unplaced: "no machine fits" }, undefined, "bad", "unplaced"],
    [{ desired: "loaded" }, { active: "inactive" }, "idle", "stopped"],
    [{ finished: true }, undefined, "idle", "completed"],
  ])("%j in state %j is %s: %s", (info, reported, tone, label) => {
    const [joined] = joinUnits(
      [unit("a.service", info)],
      reported ? [state("a.service", reported)] : [],
    );
    expect(joined.condition).toMatchObject({ tone, label });
  });

  it("shows the worst machine of a global unit", () => {
    const states = [state("g.service"), state("g.service", { machine: "b", active: "failed" })];
    expect(joinUnits([unit("g.service", { global: true })], states)[0].condition.label).toBe(
      "failed",
    );
  });

  it("groups by project, then by template, with problems first", () => {
    const compose = { project: "shop", service: "x" };
    const units = joinUnits(
      [
        unit("shop-db@1.service", { compose }),
        unit("shop-migrate@1.service", { compose, finished: true }),
        unit("shop-web@1.service", { compose, desired: "loaded" }),
        unit("web@.service", { desired: "inactive" }),
        unit("web@1.service"),
        unit("web@2.service"),
      ],
      [
        state("shop-db@1.service"),
        state("web@1.service"),
        state("web@2.service", { active: "failed" }),
      ],
    );
    expect(groupApplications(units).map((one) => [one.name, one.kind, one.condition])).toEqual([
      ["web@.service", "template", { tone: "bad", label: "1/2 running" }],
      ["shop", "project", { tone: "good", label: "1/1 running, 1 stopped" }],
    ]);
  });
});

describe("log buffer", () => {
  const lines = (from, length, machine = "a") =>
    Array.from({ length }, (_, i) => ({
      machine,
      cursor: from + i,
      timestamp: 10_000 + from + i,
      message: `${from + i}`,
    }));

  it("adds each line once, also after the unit moved", () => {
    let buffer = appendLines(EMPTY_LOG, "u", lines(0, 2));
    buffer = appendLines(buffer, "u", [...lines(1, 2), ...lines(0, 1, "b")]);
    expect(buffer.lines.map((line) => line.machine + line.message)).toEqual([
      "a0",
      "b0",
      "a1",
      "a2",
    ]);
    expect(resumeTime(buffer, "u")).toBe(5_002);
  });

  it("stays bounded under a flood and marks the gaps", () => {
    let buffer = EMPTY_LOG;
    for (let i = 0; i < 20; i++) buffer = appendLines(buffer, "u", lines(i * 10_000, BATCH_LINES));
    expect(buffer.lines).toHaveLength(LINES_MAX);
    expect(buffer.lines.filter((line) => line.afterGap)).toHaveLength(LINES_MAX / BATCH_LINES);
  });

  it("removes colour codes and cuts long lines", () => {
    const line = { ...lines(0, 1)[0], message: `\u001b[31mred\u001b[0m${"x".repeat(50_000)}` };
    expect(appendLines(EMPTY_LOG, "u", [line]).lines[0].message).toBe(`red${"x".repeat(1_997)}…`);
  });
});

it("derives CPU use from counters, and ignores one that started again", () => {
  const reading = (id, cpuUsec) => ({ id, cpuUsec, memoryBytes: 10 });
  const first = addSample(undefined, [reading("a", 1e6), reading("b", 9e6)], 0);
  const second = addSample(first, [reading("a", 2e6), reading("b", 0), reading("c", 5e6)], 2_000);
  expect(second.samples).toEqual([
    { timeMs: 0, cpuPercent: null, memoryBytes: 20 },
    { timeMs: 2_000, cpuPercent: 50, memoryBytes: 30 },
  ]);
});
