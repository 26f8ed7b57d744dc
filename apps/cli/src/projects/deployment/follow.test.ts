import { expect, it, onTestFinished, vi } from "vitest";
import { follow, ProgressPrinter } from "./follow.js";

it.each(["done", "cancelled"])(
  "prints a warning's hint on its own line once it is %s",
  async (phase) => {
    const warnings = ["volume a\nb: warning: few managers\n  hint: add one"];
    const deployment = { project: "shop", id: "1", phase, warnings, services: [], containers: [] };
    const lines: string[] = [];
    const context = {
      api: { deployments: { follow: () => [deployment] } },
      output: { say: async () => undefined },
      note: (line: string) => lines.push(line),
      warn: (line: string) => lines.push(line),
    };
    await follow(context, { deployment, plan: { services: [], containers: [] } }).catch((error) =>
      expect(error.code).toBe(phase),
    );
    expect(lines).toEqual(["volume a\\x0ab: warning: few managers", "  hint: add one"]);
  },
);

it("prints the warnings of a down's plan once, before its progress", async () => {
  const warnings = ["warning: a.test/admin loses its protection (basic-auth)"];
  const deployment = { action: "down", phase: "done", warnings, services: [], containers: [] };
  const lines: string[] = [];
  const progress = () => {
    lines.push("progress");
    return [deployment];
  };
  const context = {
    api: { deployments: { follow: progress } },
    output: { say: async () => undefined },
    note: (line: string) => lines.push(line),
    warn: (line: string) => lines.push(line),
  };
  await follow(context, { deployment, plan: { services: [], containers: [], warnings } });
  expect(lines).toEqual([...warnings, "progress"]);
});

it.each(["failed", "reverted"])("names the edited paths of a service that is %s", async (state) => {
  const failure = { code: "failed", message: "web-1 exited" };
  const services = [
    { service: "web", action: "update", state, failure },
    { service: "db", action: "update", state: "done" },
  ];
  const deployment = { action: "up", phase: "failed", warnings: [], services, containers: [] };
  const context = {
    api: { deployments: { follow: () => [deployment] } },
    output: { say: async () => undefined },
  };
  const editedPaths = new Map([
    ["web", ["./site.conf"]],
    ["db", ["./db.conf"]],
  ]);
  const plan = { services: [], containers: [] };
  const error = await follow(context, { deployment, plan, editedPaths }).catch((thrown) => thrown);
  expect(error.details).toEqual([
    "./site.conf stays as you edited it: it is mounted in place, so the previous version reads it too",
  ]);
  expect(error.hint).toBe("if the edit is the cause, fix ./site.conf and run up again");
});

it.each([
  ["refuses clients", ["starting"], { isOngoing: true, cause: "slow-start" }, true],
  ["may be migrating", ["unhealthy"], undefined, true],
  ["is within the wait", ["starting"], undefined, false],
  ["has another replica", ["unhealthy", "healthy"], undefined, false],
])(
  "offers a rollback only if a service is down: one that %s",
  async (_, statuses, refusal, isDown) => {
    const running = {
      project: "shop",
      action: "up",
      phase: "running",
      warnings: [],
      services: [{ service: "web", action: "update", state: "applying", patient: true }],
      containers: statuses.map((status, n) => ({
        name: `web-${n}`,
        unit: `web@${n}`,
        service: "web",
        status,
      })),
      refusals: refusal && [{ service: "web", ...refusal }],
    };
    let printed = "";
    const say = async (text: string) => {
      printed += text;
    };
    const states = [running, running, { ...running, phase: "done", services: [] }];
    const context = { api: { deployments: { follow: () => states } }, output: { say } };
    await follow(context, { deployment: running });
    expect(printed.match(/web: down.*\n +hint: flotilla compose -p shop rollback /g)?.length).toBe(
      isDown ? 1 : undefined,
    );
  },
);

it("reports a slow checkpoint although no further state arrives", async () => {
  vi.useFakeTimers({ toFake: ["performance", "setTimeout", "clearTimeout"] });
  onTestFinished(() => vi.useRealTimers());
  const printed: string[] = [];
  const deployment = {
    action: "up",
    phase: "running",
    data: "applying",
    checkpointOf: 1,
    services: [],
    containers: [],
  };
  const context = { output: { say: async (text: string) => printed.push(text) } };
  using printer = new ProgressPrinter(context, { deployment, plan: { containers: [] } });
  await printer.print(deployment);
  expect(printed).toEqual([]);
  await vi.runAllTimersAsync();
  expect(printed).toEqual(["  checkpoint of revision 1: still being taken\n"]);
});
