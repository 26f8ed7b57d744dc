import { describe, expect, it } from "vitest";
import { boundEvents } from "./event-buffer.js";
import { describeEvents } from "./event-text.js";
import { linkOf } from "./links.js";
import {
  appendLines,
  BATCH_LINES,
  EMPTY_LOG,
  LINES_MAX,
  linesBeforeFailure,
  resumeTime,
  shownLine,
} from "./log-buffer.js";
import { collectLogs } from "./log-download.js";
import { groupApplications, groupServices, joinUnits } from "./model.js";
import { displayName, qualified, withDisplayNames } from "./names.js";
import { addSample } from "./usage.js";

const unit = (name, more = {}) => ({
  name,
  description: "",
  desired: "launched",
  current: "launched",
  target: "a",
  global: false,
  ...more,
});
const state = (name, more = {}) => ({
  name,
  machine: "a",
  active: "active",
  sub: "running",
  launched: true,
  ...more,
});

describe("conditions", () => {
  it.each([
    [{}, {}, "good", "running"],
    [{}, { health: "healthy" }, "good", "healthy"],
    [{}, { health: "unhealthy" }, "bad", "unhealthy"],
    [{}, { active: "failed" }, "bad", "failed"],
    [{}, { recentCrashes: 3 }, "bad", "restarting"],
    [{ replacing: true }, { active: "failed" }, "busy", "pending"],
    [{}, { active: "activating", sub: "auto-restart" }, "bad", "restarting"],
    [
      { current: "launched" },
      { active: "inactive", launched: true, notStarted: "dependency" },
      "bad",
      "failed",
    ],
    [{ current: "loaded" }, { active: "inactive" }, "busy", "pending"],
    [{ desired: "loaded" }, {}, "good", "running"],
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
        unit("flotilla-ingress-dashboard.service", { desired: "inactive" }),
        unit("web@1.service"),
        unit("web@2.service"),
      ],
      [
        state("shop-db@1.service"),
        state("web@1.service"),
        state("web@2.service", { active: "failed" }),
      ],
    );
    const fault = { unit: "web@2.service", reason: "has failed" };
    expect(groupApplications(units).map((one) => [one.name, one.kind, one.condition])).toEqual([
      ["web@.service", "template", { tone: "busy", label: "1/2 running", fault }],
      ["shop", "project", { tone: "good", label: "1/1 running, 1 stopped" }],
    ]);
  });
});

describe("Compose", () => {
  const web = { project: "my-shop", service: "web" };
  const known = new Map(
    [
      unit("my-shop-web@.service", { compose: web }),
      unit("my-shop-web@1.service", { compose: web }),
      unit("my-shop-web.timer", { compose: web }),
      unit("my-shop-web-pod@.service", { compose: web }),
      unit("my-shop-agent.service", { compose: { ...web, service: "agent" }, global: true }),
      unit("my-shop-db@1.service", { compose: { ...web, service: "db" }, containerName: "pg" }),
    ].map((one) => [one.name, one]),
  );

  it.each([
    ["my-shop-web@.service", "my-shop/web"],
    ["my-shop-web@12.service", "my-shop-web-12"],
    ["my-shop-web-pod@1.service", "my-shop-web-1"],
    ["my-shop-db@1.service", "pg"],
    ["my-shop-web.timer", "my-shop/web schedule"],
    ["my-shop-web-run-0a1b.service", "my-shop-web-run-0a1b"],
    ["my-shop-agent.service", "my-shop/agent"],
    ["my-shop-other@1.service", "my-shop-other@1"],
  ])("shows %s as %s", (name, shown) => {
    expect(qualified(displayName(name, known))).toBe(shown);
  });

  it("replaces only the names of Compose units in a message", () => {
    const message = "it waits for my-shop-web@1.service, and for db.service.";
    expect(withDisplayNames(message, known, "my-shop")).toBe(
      "it waits for my-shop-web-1, and for db.service.",
    );
  });

  it("counts only the replicas of a service", () => {
    const names = ["web@1", "web-pod@1", "web@"].map((n) => `my-shop-${n}.service`);
    const units = joinUnits(
      names.map((name) => unit(name, { compose: web })),
      names.slice(0, 2).map((name) => state(name)),
    );
    expect(groupServices(units)).toMatchObject([
      { name: "web", main: { name: "my-shop-web@.service" }, condition: { label: "1/1 running" } },
    ]);
    expect(groupApplications(units)[0]).toMatchObject({
      units: [{ name: "my-shop-web@1.service" }],
      condition: { label: "1/1 running" },
    });
  });

  it("makes a project red between the crashes of a service, and names the cause", () => {
    const of = (service) => ({ compose: { project: "shop", service } });
    const units = joinUnits(
      [
        unit("shop-api@1.service", { ...of("api"), current: "loaded", blockedBy: "db" }),
        unit("shop-cache@1.service", of("cache")),
        unit("shop-db@1.service", of("db")),
      ],
      [
        state("shop-cache@1.service"),
        state("shop-db@1.service", { recentCrashes: 2, container: { exitCode: 3 } }),
      ],
    );
    expect(groupApplications(units, ["old"])).toMatchObject([
      { isDeployed: true, condition: { tone: "bad", fault: { unit: "shop-db@1.service" } } },
      { name: "old", isDeployed: false, condition: { label: "not deployed" } },
    ]);
  });

  it("keeps a service that has exited with code 0 in its project's status", () => {
    const of = (service) => ({ compose: { project: "shop", service } });
    const exited = { ...of("web"), run: { type: "succeeded", as: "container" } };
    const units = joinUnits(
      [unit("shop-db@1.service", of("db")), unit("shop-web@1.service", exited)],
      [state("shop-db@1.service")],
    );
    expect(groupApplications(units)[0].condition.label).toBe("1/1 running, 1 exited");
  });

  it("does not take a container that was killed by its stop for a failed one", () => {
    const stopped = { desired: "loaded", run: { type: "stopped", by: "user" } };
    const [{ condition }] = joinUnits(
      [unit("a.service", stopped)],
      [state("a.service", { active: "failed", sub: "failed" })],
    );
    expect(condition).toEqual({ tone: "idle", label: "stopped" });
  });

  it("does not count a folder's job between the runs of its timer as stopped", () => {
    const of = (service) => ({ folder: "notes", compose: { project: "notes", service } });
    const units = joinUnits(
      [
        unit("web.service", of("web")),
        unit("dump.timer", of("dump.timer")),
        unit("dump.service", { ...of("dump"), desired: "loaded" }),
      ],
      [state("web.service"), state("dump.timer")],
    );
    expect(groupApplications(units)[0].condition.label).toBe("1/1 running");
  });

  it("links to the proxy's port, and not to a wildcard", () => {
    const ingress = { proxies: [{ http: ":80", https: "[::]:8443" }] };
    const hrefOf = (route) => linkOf({ host: "a.localhost", path: "/", ...route }, ingress).href;
    expect(hrefOf({})).toBe("http://a.localhost");
    expect(hrefOf({ certificate: {}, path: "/api" })).toBe("https://a.localhost:8443/api");
    expect(hrefOf({ host: "*.localhost" })).toBeUndefined();
  });
});

it("describes a replica's life, without the states that say nothing", () => {
  const at = { unit: "web@1.service", machine: "2" };
  const is = (active, sub, health?) => ({ type: "unit-state", ...at, active, sub, health });
  const life = [
    { type: "unit-scheduled", ...at },
    is("inactive", "dead"),
    is("activating", "start-pre"),
    is("activating", "start"),
    is("active", "running", "starting"),
    is("active", "running", "healthy"),
    is("activating", "auto-restart"),
    is("inactive", "dead"),
    is("activating", "start"),
    is("failed", "failed"),
    is("inactive", "dead"),
    { type: "unit-gone", ...at },
  ];
  const described = describeEvents(life.toReversed(), (id) => `n${id}`).toReversed();
  expect(described.map(({ phrase }) => phrase)).toEqual([
    "was placed on n2",
    "is starting on n2",
    "started on n2",
    "became healthy on n2",
    "exited and will restart on n2",
    "failed on n2",
    "stopped on n2",
  ]);

  const alone = describeEvents(life.toReversed(), (id) => `n${id}`, { isSingleServer: true });
  expect(alone.toReversed().map(({ phrase }) => phrase)).toEqual([
    "is starting",
    "started",
    "became healthy",
    "exited and will restart",
    "failed",
    "stopped",
  ]);
});

it("does not say that a new unit was asked to unload", () => {
  const asked = (desired) => ({ type: "unit-wanted", unit: "a", desired });
  const life = [{ type: "unit-created", unit: "a" }, asked("inactive"), asked("launched")];
  const described = describeEvents(life.toReversed(), String);
  expect(described.map(({ phrase }) => phrase)).toEqual(["was asked to start", "was created"]);
});

it("does not call a stop that was asked for a failure", () => {
  const state = (active) => ({ type: "unit-state", unit: "a", machine: "1", active, sub: "" });
  const asked = (desired) => ({ type: "unit-wanted", unit: "a", desired });
  const life = [
    state("active"),
    asked("loaded"),
    state("failed"),
    asked("launched"),
    state("failed"),
  ];
  const described = describeEvents(life.toReversed(), String, { isSingleServer: true });
  expect(described.toReversed().map(({ phrase }) => phrase)).toEqual([
    "started",
    "was asked to stop",
    "stopped",
    "was asked to start",
    "failed",
  ]);
});

it("keeps the events of a quiet service among those of a busy one", () => {
  const busy = Array.from({ length: 9_000 }, (_, i) => ({ unit: `ci-job-run-${i}.service` }));
  const quiet = [{ unit: "shop-web@1.service" }, { type: "machine-left" }];
  expect(boundEvents([...busy, ...quiet])).toEqual([...busy.slice(0, 500), ...quiet]);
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

  it("shows the output before the last crash, and none of the runs around it", () => {
    const journal = [
      ["earlier error"],
      ["exited", "crashed"],
      ["restart", "restarting"],
      ["Started", "started"],
      ["no such file"],
      ["exited", "crashed"],
      ["restart", "restarting"],
      ["booting"],
    ].map(([message, event]) => ({ message, event }));
    const shown = linesBeforeFailure(journal, (line) =>
      line.event === "started" ? undefined : line,
    );
    expect(shown.map(({ message }) => message)).toEqual(["no such file", "exited"]);
  });

  it.for([
    ["has crashed", false, "[starting] 3 [crashed]"],
    ["never gets healthy", false, "[starting] 3"],
    ["was reverted", true, "[starting] 3 [stopping] [stopped] [starting] 1"],
  ])("shows only the last attempt if that %s", ([, replaced, last]) => {
    const earlier = "[starting] 1 [stopped] [starting] 2 [crashed] [stopped]";
    const journal = `${earlier} ${last}`
      .split(" ")
      .map((message) => ({ message, event: /^\[(.*)\]$/.exec(message)?.[1] }));
    const output = (line) => (line.event ? undefined : line);
    const shown = linesBeforeFailure(journal, output, { replaced });
    expect(shown.map(({ message }) => message)).toEqual(["3"]);
  });

  it("shows the last whole run of a loop that exits with code 0", () => {
    const journal = "[starting] usage [completed] [restarting] [starting]"
      .split(" ")
      .map((message) => ({ message, event: /^\[(.*)\]$/.exec(message)?.[1] }));
    const shown = linesBeforeFailure(journal, (line) => (line.event ? undefined : line));
    expect(shown.map(({ message }) => message)).toEqual(["usage"]);
  });

  it("keeps the match of a long line", () => {
    const line = { message: `${"a".repeat(5_000)}Needle${"b".repeat(5_000)}` };
    expect(shownLine(line, 0, "needle").message).toMatch(/^…a{200}Needleb{1794}…$/);
  });

  it.for([
    [[410, 9, 9, 9, 9, 9], []],
    [
      [3_000, 10, 1_500],
      [995, 995],
    ],
  ])("downloads logs of %j lines, and cuts the longest to %j", async ([sizes, kept]) => {
    const sources = sizes.map((size, index) => ({ name: `u${index}`, size }));
    const read = async ({ name, size }, count) => lines(0, size, name).slice(-count);
    const download = await collectLogs(sources, read, 2_000);
    expect([...download.cut.values()]).toEqual(kept);
    expect(download.lines.length).toBe(
      Math.min(
        2_000,
        sizes.reduce((a, b) => a + b),
      ),
    );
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

it("shows a folder as one project, whose units keep their names", () => {
  const names = ["site.target", "worker.service", "web@.service", "web@1.service", "web@2.service"];
  const listed = names.map((name) => {
    const compose = { project: "site", service: name.replace(".service", "") };
    return unit(name, {
      compose,
      folder: "site",
      ...(name.includes("@.") && { desired: "inactive" }),
    });
  });
  const running = names.filter((name) => !name.includes("@.")).map((name) => state(name));
  const units = joinUnits(listed, running);

  expect(groupApplications(units)).toMatchObject([
    { name: "site", kind: "project", condition: { label: "4/4 running" } },
  ]);
  expect(groupServices(units).map(({ main }) => main.name)).toEqual([
    "site.target",
    "web@.service",
    "worker.service",
  ]);
  const known = new Map(listed.map((one) => [one.name, one]));
  expect(qualified(displayName("web@1.service", known))).toBe("site/web@1");
  expect(withDisplayNames("see worker.service", known)).toBe("see worker.service");
});
