import { expect, it } from "vitest";
import { hasCrashedPod } from "./crashed-pod.js";

const RUNNING = { hash: "new", active: "active", sub: "running", restarts: 0 };
const CRASHED = { ...RUNNING, active: "failed", sub: "failed", ended: "new/1" };

/** Judges a pod whose containers have these states. */
function judge(...states): boolean {
  const names = states.map((_, index) => `${index}.service`);
  const model = { pod: { containers: names.map((name) => ({ model: { name: { name } } })) } };
  const view = {
    desired: new Map(
      names.map((name, index) => [name, { value: { state: states[index].desired ?? "launched" } }]),
    ),
    units: new Map(names.map((name) => [name, { value: { hash: "new" } }])),
    states: new Map(
      names.map((name, index) => [name, new Map([["m1", { value: states[index] }]])]),
    ),
  };
  return hasCrashedPod(model, view);
}

it.each([
  ["could not start", { active: "inactive", sub: "dead", ended: "new/1" }],
  ["is not launched", { active: "inactive", sub: "dead", desired: "loaded" }],
  ["has done its work", { sub: "exited" }],
  ["has failed", CRASHED],
])("ends the wait for a failed container if the other one %s", (_, fields) => {
  expect(judge(CRASHED, { ...RUNNING, ...fields })).toBe(true);
});

it.each([
  ["has yet to start", { active: "inactive", sub: "dead" }],
  ["passes its health check", { health: "healthy" }],
  ["runs again", { restarts: 1 }],
  ["is about to restart", { active: "activating", sub: "auto-restart", restarts: 9 }],
  ["is unhealthy", { health: "unhealthy" }],
  ["runs without a launch", { active: "activating", sub: "start", desired: "loaded" }],
  ["is a job in progress", { active: "activating", sub: "start" }],
  ["has the state of the previous version", { ...CRASHED, hash: "old" }],
])("keeps waiting for a failed container if the other one %s", (_, fields) => {
  expect(judge(CRASHED, { ...RUNNING, ...fields })).toBe(false);
});

it("keeps waiting if nothing has failed", () => {
  expect(judge({ ...RUNNING, sub: "exited" })).toBe(false);
  expect(judge()).toBe(false);
});
