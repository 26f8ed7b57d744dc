import { Consent, missedBy } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { contextOf } from "../../../test/context.js";
import { down } from "./down.js";
import { kill } from "./kill.js";
import { restart } from "./restart.js";
import { rm } from "./rm.js";
import { stop } from "./stop.js";

const UNIT = "shop-db@1.service";
const NOW = 1e9;
const SERVER2 = { id: "m2", name: "server2", since: NOW };
/** A project with one container, whose deployments succeed. server2 is down, at the latest after a change. */
function project({ machines = ["m2"], isReported = false, diesLater = false, isOld = false }) {
  const requests: string[] = [];
  const planOf = ({ action }) => ({
    services: [{ service: "db" }],
    reaches: [{ name: "db-1", unit: UNIT, machines, isReported }],
    warnings: [],
    volumes: [],
    containers: [{ name: "db-1", unit: UNIT, service: "db", action }],
  });
  const deploymentOf = (action) => ({
    project: "shop",
    action,
    phase: "done",
    warnings: [],
    containers: [{ unit: UNIT, mayStillRun: machines.includes("m2") }],
    ...(!isOld && { undone: missedBy(action, planOf({ action }).reaches, [SERVER2]) }),
    services: [{ service: "db", action: action === "down" ? "remove" : action, state: "done" }],
  });
  const { context, printed } = contextOf({
    units: async () => [],
    states: async () => [],
    downMachines: async () => (diesLater && requests.length === 0 ? [] : [SERVER2]),
    deployments: {
      plan: async (_, request) => planOf(request),
      async submit(_project, _id, { request }) {
        requests.push(request.action);
        return { deployment: deploymentOf(request.action), plan: planOf(request) };
      },
      follow: () => [deploymentOf(requests.at(-1))],
      async kill(_, { signal }) {
        requests.push("kill");
        return signal === "SIGKILL" ? [{ name: "db-1", unit: UNIT, isStopped: true }] : [];
      },
    },
  });
  const command = { optsWithGlobals: () => ({ projectName: "shop" }) };
  return { invocation: { context, command, environment: {} }, printed, requests };
}

const FAILED_OVER = { machines: ["m1", "m2"], isReported: true };

const UNCONFIRMED = Object.entries({
  "is assigned to a machine that is down": {},
  "has failed over": FAILED_OVER,
  "loses its machine during the command": { isReported: true, diesLater: true },
  "is led by a manager of 0.7.0": { isOld: true },
});

const CONFIRMED = Object.entries({
  "runs on another machine": { machines: ["m1"], isReported: true },
  "runs nowhere": { machines: [] },
});

it.for(UNCONFIRMED)("stores the stop of a container that %s, and fails", async ([, situation]) => {
  for (const command of [stop, kill]) {
    const { invocation, printed, requests } = project(situation);
    await expect(command(invocation, [], { signal: "KILL" })).rejects.toMatchObject({
      message: "cannot confirm the stop of db-1: cannot reach server2",
      hint: expect.stringContaining("flotilla machine remove server2"),
      exitCode: 1,
    });
    expect(requests).toEqual([command.name]);
    expect(printed.at(-1)).toBe("  db-1: stop requested");
  }
});

it.for(CONFIRMED)("stops a container that %s", async ([, situation]) => {
  const { invocation, printed } = project(situation);
  await stop(invocation, [], {});
  expect(printed).toEqual(["  db-1: stopped"]);
});

it.for(UNCONFIRMED)("removes a container that %s, and fails", async ([, situation]) => {
  const { invocation, printed } = project(situation);
  await expect(down(invocation, [], {})).rejects.toMatchObject({
    code: "left-undone",
    hint: expect.stringContaining("--accept may-still-run:db-1"),
    exitCode: 1,
  });
  expect(printed).toEqual(["  db-1: removed", "Removed project shop, but db-1 may still run."]);
});

it("succeeds with a warning if the undone work is accepted", async () => {
  const { invocation, printed } = project({});
  invocation.context.consent = new Consent({ accept: ["may-still-run:db-1"] });
  await down(invocation, [], {});
  expect(printed.at(-1)).toBe("warning: cannot confirm the stop of db-1: cannot reach server2");
});

it("removes a container with rm --stop although its stop is not confirmed", async () => {
  const { invocation, requests } = project({});
  await expect(rm(invocation, [], { stop: true, force: true })).rejects.toMatchObject({
    message: "cannot confirm the stop of db-1: cannot reach server2",
    details: [],
  });
  expect(requests).toEqual(["stop", "rm"]);
});

it("fails to restart or signal a container whose machine is down", async () => {
  await expect(restart(project({}).invocation, [], { deps: false })).rejects.toThrow(
    "cannot restart db-1: cannot reach server2",
  );
  await expect(kill(project({}).invocation, [], { signal: "HUP" })).rejects.toThrow(
    "cannot send SIGHUP to db-1: cannot reach server2",
  );
});

it("restarts a container that has failed over", async () => {
  const { invocation, requests } = project(FAILED_OVER);
  await restart(invocation, [], { deps: false });
  expect(requests).toEqual(["restart"]);
});
