import { ClientError } from "@flotilla/client";
import { expect, it, vi } from "vitest";
import { stayAttached } from "./stay-attached.js";

vi.mock("node:timers/promises", () => ({ setTimeout: () => new Promise(setImmediate) }));

const RUNS = { up: "running", restarting: "running", stopped: "created" };
const STATES = {
  up: { active: "active", sub: "running", mainPid: 7 },
  restarting: { active: "activating", sub: "auto-restart", mainPid: 0 },
  stopped: { active: "inactive", sub: "dead", mainPid: 0 },
};

/** Lets each poll see the next moment, and returns the number of polls until the command ends. */
async function pollsUntilEnd(moments): Promise<number> {
  let polls = 0;
  const now = () => moments[Math.min(polls, moments.length) - 1];
  const services = () => ["web", "db"].filter((service) => now()[service]);
  const api = {
    async *events(_, { signal }) {
      while (!signal.aborted) yield await new Promise(setImmediate);
    },
    async units() {
      polls++;
      if (now().error) throw now().error;
      return services().map((service) => ({
        name: `shop-${service}@1.service`,
        desired: "launched",
        target: "m",
        compose: { project: "shop", service },
        run: { type: RUNS[now()[service]] },
      }));
    },
    states: async () =>
      services().map((service) => ({
        name: `shop-${service}@1.service`,
        machine: "m",
        ...STATES[now()[service]],
      })),
    status: async () => [{ machine: "m", exitCode: 1 }],
    deployments: { list: async () => [{ id: "1", phase: "done", ...now().deployment }] },
  };
  const command = { optsWithGlobals: () => ({ projectName: "shop" }) };
  await stayAttached({ context: { api, output: { say() {} } }, command, environment: {} }, []);
  return polls;
}

const STOPPED = { web: "stopped", db: "stopped" };
const UP = { web: "up", db: "up" };

it.each([
  ["a crash", [{ web: "restarting" }, { web: "restarting" }]],
  [
    "stops at different times",
    [
      { ...UP, web: "stopped" },
      { ...UP, db: "stopped" },
    ],
  ],
  ["a deployment", Array(3).fill({ ...STOPPED, deployment: { phase: "running" } })],
  ["two short deployments", [STOPPED, { ...STOPPED, deployment: { id: "2" } }]],
  ["an outage", [{ error: new ClientError("uncertain", "the connection was lost") }]],
])("stays attached through %s", async (_, moments) => {
  expect(await pollsUntilEnd([...moments, UP, STOPPED])).toBe(moments.length + 3);
});

it("ends after a down", async () => {
  expect(await pollsUntilEnd([UP, {}])).toBe(3);
});
