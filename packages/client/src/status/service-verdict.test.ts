import { expect, it } from "vitest";
import { diagnose } from "../doctor/diagnose.js";
import { judgeServices, runStatus, withComposeNames } from "./index.js";

const FAILED = { type: "failed", repeats: "never" };
const exit = (exitCode, more) => ({ container: { startedAt: 1, exitCode, ...more } });
const PAUSED = { active: "activating", sub: "auto-restart", mainPid: 0 };
const DEAD = { active: "failed", sub: "failed", mainPid: 0 };
const ENDED = { active: "inactive", sub: "dead", mainPid: 0 };

/** Each kind of replica, as the differences of its unit and its state from one that runs. */
const NO_MOUNT = { cause: "cannot-run", reason: "cannot mount /mnt/disk at /data" };
const REPLICAS = {
  running: [{}, {}],
  starting: [{}, { health: "starting" }],
  waiting: [{ run: { type: "waiting" } }, { ...ENDED, launched: false }],
  blocked: [
    { run: { type: "waiting" }, blockedBy: "db" },
    { ...ENDED, launched: false },
  ],
  unplaced: [{ run: { type: "waiting" }, unplaced: "port 80 is taken" }],
  dead: [{ run: FAILED }, { ...DEAD, ...exit(1) }],
  killed: [{ run: FAILED }, { ...DEAD, ...exit(137, { finishedAt: 9_000, oomKilledAt: 8_990 }) }],
  paused: [{}, { ...PAUSED, ...exit(2) }],
  recycled: [{}, { ...PAUSED, ...exit(0) }],
  looping: [{}, { recentCrashes: 7, health: "healthy", ...exit(1) }],
  between: [{ run: { type: "stopped", by: "machine" } }, { ...ENDED, recentCrashes: 2 }],
  recovered: [{}, { restarts: 7, ...exit(1) }],
  unhealthy: [{}, { health: "unhealthy" }],
  notListening: [{}, { health: "healthy", readiness: "starting" }],
  judgedCrashing: [{}, { readiness: "failed", problem: { cause: "crash-loop" }, ...exit(1) }],
  unloadable: [
    { run: { type: "waiting" } },
    { ...ENDED, readiness: "failed", problem: { cause: "unloadable", reason: "it is too long" } },
  ],
  unmounted: [{}, { ...PAUSED, ...exit(226), readiness: "failed", problem: NO_MOUNT }],
  stoppedUnmounted: [
    { desired: "loaded", run: { type: "stopped", by: "request" } },
    { ...DEAD, ...exit(226), readiness: "failed", problem: NO_MOUNT },
  ],
  replaced: [
    { run: FAILED, replacing: true },
    { ...DEAD, ...exit(143) },
  ],
  stopped: [{ desired: "loaded", run: { type: "stopped", by: "request" } }, DEAD],
  exited: [{ run: { type: "succeeded", as: "container" } }, { ...ENDED, ...exit(0) }],
  completed: [{ run: { type: "succeeded", as: "job" }, job: true }],
  failedJob: [
    { run: FAILED, job: true },
    { ...DEAD, ...exit(3) },
  ],
};

function service(kinds, nameOf = (n) => `shop-web@${n}.service`) {
  const replicas = kinds.map((kind, index) => {
    const name = nameOf(index + 1);
    const [unit, state] = REPLICAS[kind];
    const compose = name.startsWith("shop-") ? { project: "shop", service: "web" } : undefined;
    const launched = { desired: "launched", current: "launched", run: { type: "running" } };
    const up = { launched: true, active: "active", sub: "running", mainPid: 7, restarts: 0 };
    return {
      unit: { name, description: "", target: "m1", compose, ...launched, ...unit },
      state: state && { name, machine: "m1", ...up, ...state },
    };
  });
  return {
    units: replicas.map(({ unit }) => unit),
    states: replicas.flatMap(({ state }) => state ?? []),
  };
}

function findingsOf(input) {
  const cluster = { store: { members: [], external: true }, engine: "m1" };
  const all = diagnose({ cluster, reports: [], silent: [], now: 0, ...input });
  return all.filter(({ code }) => code.startsWith("unit-"));
}

it.for([
  [["running"], "up"],
  [["recovered"], "up"],
  [["running", "starting"], "up"],
  [["starting"], "starting"],
  [["notListening"], "starting"],
  [["waiting"], "starting"],
  [["replaced"], "starting"],
  [["recycled"], "starting"],
  [["stopped"], "stopped"],
  [["exited"], "finished"],
  [["completed"], "finished"],
  [["failedJob"], "degraded", "shop-web-1 exited with code 3"],
  [["running", "dead"], "degraded", "shop-web-2 exited with code 1"],
  [["dead"], "down", "shop-web-1 exited with code 1"],
  [["killed"], "down", "shop-web-1 ran out of memory"],
  [["paused"], "down", "shop-web-1 exited with code 2 and is restarting"],
  [["looping"], "down", "shop-web-1 has crashed 7 times in a row, and last exited with code 1"],
  [["between"], "down", "shop-web-1 has crashed 2 times in a row"],
  [["stopped", "unhealthy"], "down", "shop-web-2 is unhealthy"],
  [["unplaced", "starting"], "down", "shop-web-1 cannot be placed: port 80 is taken"],
  [["blocked"], "down", "shop-web-1 waits for db, which does not run"],
])("judges %j", ([kinds, condition, reason]) => {
  const { units, states } = service(kinds);
  const verdicts = judgeServices(units, states);
  expect(verdicts.map((one) => [one.condition, one.reason])).toEqual([[condition, reason]]);

  // The daemon's own check finds the units that wait.
  const waiting = { severity: "warning", code: "unit-waiting", where: units[0].name, what: "" };
  const findings = findingsOf({
    units,
    states,
    findings: units[0].run.type === "waiting" ? [waiting] : [],
  });
  expect(findings.some(({ severity }) => severity === "error")).toBe(condition === "down");
});

it("takes only numbered instances of a template for replicas", () => {
  const severityOf = (nameOf) => findingsOf(service(["running", "dead"], nameOf))[0].severity;
  expect(severityOf((n) => `web@${n}.service`)).toBe("warning");
  expect(severityOf((n) => `tunnel@site${n}.service`)).toBe("error");
});

it("gives a crash loop one finding, during and between its crashes", () => {
  const [during] = findingsOf(service(["paused"]));
  const [between] = findingsOf(service(["looping"]));
  expect(between).toMatchObject({
    id: during.id,
    where: "shop-web@1.service",
    subject: "shop-web-1",
    hint: "flotilla compose -p shop logs --tail 20 web",
  });
});

it("counts no pod as a replica, and gives it its owner's name", () => {
  const { units, states } = service(["running", "dead"], (n) =>
    n === 1 ? "shop-web-pod@1.service" : "shop-web@1.service",
  );
  units[1].containerName = "front";
  expect(judgeServices(units, states)).toMatchObject([{ condition: "down" }]);

  const unitOf = (name) => units.find((unit) => unit.name === name);
  const message = withComposeNames("shop-web-pod@1.service needs db.service.", unitOf);
  expect(message).toBe("front needs db.service.");
});

it("keeps a unit's name in a path, which must still exist", () => {
  const { units } = service(["running"], () => "shop-web@1.service");
  const path = "/var/cache/shop-web@1.service.ui.yml/content";
  const message = withComposeNames(`shop-web@1.service wrote ${path}`, (name) =>
    units.find((unit) => unit.name === name),
  );
  expect(message).toBe(`shop-web-1 wrote ${path}`);
});

it("reports the problem that a container's machine has found", () => {
  const reasonOf = (kind) => {
    const { units, states } = service([kind]);
    return judgeServices(units, states)[0].reason;
  };
  expect(reasonOf("judgedCrashing")).toBe("shop-web-1 exited with code 1 and is restarting");
  expect(findingsOf(service(["judgedCrashing"]))).toMatchObject([{ code: "unit-restarting" }]);
  expect(reasonOf("unloadable")).toBe("shop-web-1 cannot start: it is too long");
  expect(findingsOf(service(["unloadable"]))).toMatchObject([
    { code: "unit-not-started", what: expect.stringContaining("it is too long") },
  ]);
});

it("names the mount that a container lacks, until it is stopped", () => {
  const unmounted = service(["unmounted"]);
  const [{ reason }] = judgeServices(unmounted.units, unmounted.states);
  expect(reason).toBe(`shop-web-1 cannot start: ${NO_MOUNT.reason}`);
  expect(findingsOf(unmounted)).toMatchObject([{ what: expect.stringContaining(NO_MOUNT.reason) }]);

  const stopped = service(["stoppedUnmounted"]);
  expect(judgeServices(stopped.units, stopped.states)[0].reason).toBeUndefined();
});

it("shows a container as up between the crashes of a loop only while it serves", () => {
  const [state] = service(["judgedCrashing"]).states;
  expect(runStatus(state)).toBe("starting");
  expect(runStatus({ ...state, problem: { cause: "crash-loop", serves: true } })).toBe("running");
});

it("shows a pod whose containers have failed as unhealthy", () => {
  const [state] = service(["running"]).states;
  const problem = { cause: "failed", unit: "web.service" };
  expect(runStatus({ ...state, readiness: "failed", problem })).toBe("unhealthy");
});
