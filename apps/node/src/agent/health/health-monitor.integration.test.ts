import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { UnitStatus } from "@flotilla/supervisor";
import type { HealthCheck, HealthSettings } from "@flotilla/units";
import { pino } from "pino";
import { expect, onTestFinished, test } from "vitest";
import { HealthMonitor, startingIntervalMs } from "./health-monitor.js";

/** Forces garbage collection, as in a busy daemon. An unreferenced timeout would be collected. */
function collectGarbage(): void {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  const timer = setInterval(collect, 20);
  onTestFinished(() => clearInterval(timer));
}

async function portOf(server: Server): Promise<number> {
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** A web server with a status for each path, 200 by default, and how often it was asked. */
async function startWeb() {
  const statuses: Record<string, number> = {};
  let asked = 0;
  const server = createHttpServer(({ url = "" }, response) => {
    asked++;
    response.writeHead(statuses[url] ?? 200).end();
  });
  return { port: await portOf(server), statuses, asked: () => asked };
}

/** Monitors the active web.service and records its restarts. */
function watch(
  settings: Partial<HealthSettings>,
  wasHealthy = false,
  opennessOf = async () => "none",
) {
  const restarts: string[] = [];
  const changes: boolean[] = [];
  const reasons: string[] = [];
  const streaks: number[] = [];
  let follow: (status: UnitStatus) => void;
  const monitor = new HealthMonitor({
    supervisor: {
      exec: async () => undefined,
      list: () => [{ name: "web.service", active: "active" } as UnitStatus],
      onChange(listener) {
        follow = listener;
        return () => {};
      },
      reportUnhealthy: (_name, { reason }) => void reasons.push(reason),
      restart: async (name) => {
        restarts.push(name);
        return "done";
      },
    },
    host: "127.0.0.1",
    opennessOf,
    settingsOf: () => ({
      startup: [],
      liveness: [],
      readiness: [],
      intervalMs: 20,
      timeoutMs: 10_000,
      failures: 2,
      startMs: 0,
      ...settings,
    }),
    wasHealthy: () => wasHealthy,
    onChange: (unit) => changes.push(monitor.gaveUp(unit)),
    onStreakChange: (unit) => streaks.push(monitor.probes(unit).failingStreak),
    stableMs: 100,
    log: pino({ enabled: false }),
  });
  onTestFinished(() => monitor[Symbol.dispose]());
  return {
    restarts,
    reasons,
    streaks,
    /** Whether the monitor had given up, at each change. */
    changes,
    state: () => monitor.state("web.service"),
    suspend: () => monitor.suspend(["web.service"]),
    /** Reports a restart up to one of its states. */
    restartUntil(active: "activating" | "active") {
      follow({ name: "web.service", active: "inactive", mainPid: 0 } as UnitStatus);
      follow({ name: "web.service", active, mainPid: 7 } as UnitStatus);
    },
  };
}

test.each([
  ["starting", "a client's", false],
  ["unhealthy", "the monitor's", true],
])("an unhealthy unit is %s after %s restart", async (expected, _, restarts) => {
  const { port, statuses } = await startWeb();
  statuses["/"] = 503;
  const { state, restartUntil } = watch({
    liveness: [{ type: "http", port, path: "/" }],
    restarts,
  });
  await expect.poll(state).toBe("unhealthy");
  restartUntil("active");
  expect(state()).toBe(expected);
});

test("only the start and the end of a long failing streak are reported", async () => {
  const { port, statuses, asked } = await startWeb();
  statuses["/"] = 503;
  const { streaks } = watch({ liveness: [{ type: "http", port, path: "/" }], restarts: false });
  await expect.poll(asked).toBeGreaterThan(6);
  statuses["/"] = 200;
  await expect.poll(() => streaks).toEqual([1, 2, 3, 4, 0]);
});

test("a restarted unit is not healthy while its post_start runs", () => {
  const { state, restartUntil } = watch({}, true);
  restartUntil("activating");
  expect(state()).toBe("starting");
});

test("keeps the health of a suspended unit, even if a probe had begun", async () => {
  const requests = [];
  const port = await portOf(createHttpServer((_request, response) => requests.push(response)));
  const liveness = [{ type: "http", port, path: "/" }];
  const { restarts, state, suspend } = watch({ liveness, failures: 1 }, true);
  await expect.poll(() => requests.length).toBe(1);
  const suspension = suspend();
  requests[0].writeHead(500).end();
  suspension[Symbol.dispose]();
  await expect.poll(() => requests.length).toBe(2);
  expect([state(), restarts]).toEqual(["healthy", []]);
  requests[1].writeHead(500).end();
  await expect.poll(() => restarts[0]).toBe("web.service");
});

test("restarts a service that accepts connections but never responds", async () => {
  const port = await portOf(createServer(() => {}));
  collectGarbage();
  const { restarts } = watch({ liveness: [{ type: "http", port, path: "/" }], timeoutMs: 100 });
  await expect.poll(() => restarts[0]).toBe("web.service");
});

test("a restart names the check that failed, and its error", async () => {
  const { port, statuses } = await startWeb();
  statuses["/bad"] = 503;
  const checks: HealthCheck[] = [
    { type: "tcp", port },
    { type: "http", port, path: "/bad" },
  ];
  const failure = `HTTP=${port}/bad failed: http://127.0.0.1:${port}/bad returned status 503`;
  const [live, starting] = [watch({ liveness: checks }), watch({ startup: checks })];
  await expect.poll(() => live.reasons[0]).toBe(`liveness check ${failure}`);
  await expect.poll(() => starting.reasons[0]).toBe(`startup check ${failure}`);
});

test("an unready service gets no traffic and keeps running", async () => {
  const { port, statuses } = await startWeb();
  statuses["/ready"] = 503;
  const { restarts, state } = watch({
    liveness: [{ type: "http", port, path: "/" }],
    readiness: [{ type: "http", port, path: "/ready" }],
  });
  await new Promise((resolve) => setTimeout(resolve, 200));
  expect(state()).toBe("starting");
  statuses["/ready"] = 200;
  await expect.poll(state).toBe("healthy");
  statuses["/ready"] = 503;
  await expect.poll(state).toBe("unready");
  statuses["/ready"] = 200;
  await expect.poll(state).toBe("healthy");
  expect(restarts).toEqual([]);
});

test("runs only the startup check until it passes or times out", async () => {
  const { port, statuses } = await startWeb();
  statuses["/started"] = 503;
  statuses["/"] = 503;
  const settings: Partial<HealthSettings> = {
    startup: [{ type: "http", port, path: "/started" }],
    liveness: [{ type: "http", port, path: "/" }],
  };
  const slow = watch({ ...settings, startMs: 3_600_000 });
  const late = watch({ ...settings, startMs: 100 });
  await expect.poll(() => late.restarts.length).toBeGreaterThan(0);
  expect(slow.restarts).toEqual([]);
  expect(slow.state()).toBe("starting");
  // After startup, the liveness check applies.
  statuses["/started"] = 200;
  await expect.poll(() => slow.restarts.length).toBeGreaterThan(0);
});

test("gives up on a service that stays unhealthy across restarts, until it recovers", async () => {
  const { port, statuses, asked } = await startWeb();
  statuses["/"] = 503;
  const { restarts, changes, state } = watch({ liveness: [{ type: "http", port, path: "/" }] });
  await expect.poll(() => changes).toEqual([false, true]);
  expect(restarts.length).toBeGreaterThanOrEqual(4);
  statuses["/"] = 200;
  await expect.poll(state).toBe("healthy");
  expect(changes.at(-1)).toBe(false);
  // These probes outlast the healthy period that resets the restart count.
  const before = asked();
  await expect.poll(asked).toBeGreaterThan(before + 10);
  const known = restarts.length;
  statuses["/"] = 503;
  await expect.poll(() => changes.at(-1)).toBe(true);
  expect(restarts.length - known).toBeGreaterThanOrEqual(4);
});

test("a service that was healthy under the previous flotillad skips the startup check", async () => {
  const { port, statuses, asked } = await startWeb();
  statuses["/"] = 503;
  const check: HealthCheck = { type: "http", port, path: "/" };
  const { state, restarts } = watch({ startup: [check], readiness: [check], failures: 3 }, true);
  expect(state()).toBe("healthy");
  await expect.poll(state).toBe("unready");
  // The usual failure threshold applies.
  expect(asked()).toBeGreaterThanOrEqual(3);
  expect(restarts).toEqual([]);
});

test("probes a young unit more often, but only while its failures do not count", () => {
  const ages = [0, 2_000, 8_000];
  expect(ages.map((ageMs) => startingIntervalMs(ageMs, 60_000, 10))).toEqual([100, 250, 500]);
  expect(startingIntervalMs(0, 60_000, 150)).toBe(450);
  expect(ages.map((ageMs) => startingIntervalMs(ageMs, 0, 10))).toEqual([500, 500, 500]);
});

test.each(["startup", "liveness"])(
  "captures the output of the %s probe that causes a restart, also at the end of the start period",
  async (kind) => {
    const pipes = mkdtempSync(join(tmpdir(), "flotilla-health-"));
    const startMs = 600;
    const captured: boolean[] = [];
    const atRestart: unknown[] = [];
    const checks = { startup: [], liveness: [], readiness: [] };
    const check = { type: "exec", command: { path: "/bin/false" } };
    const monitor = new HealthMonitor({
      supervisor: {
        async exec(_unit, _command, { stdout }) {
          captured.push(stdout !== undefined);
          // The first probe outlasts the start period.
          if (captured.length === 1) await sleep(startMs + 50);
          return { type: "exited", code: 1 };
        },
        list: () => [{ name: "web.service", active: "active" } as UnitStatus],
        onChange: () => () => {},
        async restart() {
          atRestart.push(captured.at(-1));
          return "done";
        },
      },
      host: "127.0.0.1",
      pipes,
      log: pino({ enabled: false }),
      settingsOf: () => ({
        ...checks,
        [kind]: [check],
        intervalMs: 60_000,
        timeoutMs: 60_000,
        failures: 1,
        startMs,
      }),
      wasHealthy: () => false,
      onChange: () => {},
    });
    onTestFinished(() => {
      monitor[Symbol.dispose]();
      rmSync(pipes, { recursive: true, force: true, maxRetries: 10 });
    });
    await expect.poll(() => atRestart.length).toBeGreaterThan(0);
    expect(atRestart[0]).toBe(true);
  },
);

test("a first start that does not listen gets no early probe, and any other start does", async () => {
  const [first, later] = await Promise.all([startWeb(), startWeb()]);
  const check = ({ port }) => ({
    liveness: [{ type: "http", port, path: "/" }],
    intervalMs: 600_000,
  });
  const firstStart = { startPeriodMs: 0, startIntervalMs: 1, intervalMs: 600_000 };
  const waiting = watch({ ...check(first), firstStart });
  later.statuses["/"] = 503;
  const early = watch({ ...check(later), startMs: 600_000 });
  await expect.poll(later.asked).toBeGreaterThan(1);
  later.statuses["/"] = 200;
  await expect.poll(early.state).toBe("healthy");
  expect([first.asked(), waiting.state()]).toEqual([0, "starting"]);
  const inPeriod = watch({
    ...check(first),
    firstStart: { ...firstStart, startPeriodMs: 600_000 },
  });
  await expect.poll(inPeriod.state).toBe("healthy");
});

test("a first start is probed once it listens, and those failures do not count", async () => {
  const web = await startWeb();
  web.statuses["/"] = 503;
  const settings = {
    liveness: [{ type: "http", port: web.port, path: "/" }],
    startMs: 0,
    failures: 1,
    firstStart: { startPeriodMs: 0, startIntervalMs: 1, intervalMs: 600_000 },
  };
  let looks = 0;
  const { state, restarts } = watch(settings, false, async () => (++looks > 2 ? "all" : "none"));
  await expect.poll(web.asked).toBeGreaterThan(2);
  expect(looks - web.asked()).toBeGreaterThanOrEqual(2);
  expect([state(), restarts]).toEqual(["starting", []]);
  web.statuses["/"] = 200;
  await expect.poll(state).toBe("healthy");
});
