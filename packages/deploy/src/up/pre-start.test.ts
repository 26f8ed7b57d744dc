import { expect, it } from "vitest";
import { withDueHooks } from "./pre-start.js";

const hook = (index: number) => ({ hook: { service: "web", index } });
const PROJECT = { services: { first: hook(0), second: hook(1), web: {}, db: {} } };
const SERVICES = Object.keys(PROJECT.services).map((service) => ({
  service,
  unit: service,
  instances: [`${service}@1`],
  dependencies: [],
}));

/** Returns the hooks that run again if the plan has these changes. */
function dueAfter(changes: Record<string, object>, until = "healthy"): string[] {
  const rows = SERVICES.map(({ service, instances }) => ({
    ...{ service, instances, action: "none", add: [], start: [] },
    ...changes[service],
  }));
  const read = { project: PROJECT, services: SERVICES };
  const request = withDueHooks({ services: SERVICES, until }, { services: rows }, read);
  return (request?.services ?? []).filter(({ rerun }) => rerun).map(({ unit }) => unit);
}

it.each([
  [{ web: { action: "update" } }, ["first", "second"]],
  [{ web: { action: "start", start: ["web@1"] } }, ["first", "second"]],
  [{ second: { action: "update" }, web: { action: "restart" } }, ["first"]],
  [{ web: { action: "update", inPlace: true } }, []],
  [{ web: { action: "scale", instances: ["web@1", "web@2"], add: ["web@2"] } }, []],
  [{ db: { action: "update" }, web: { action: "restart" } }, []],
])("after %j, repeats %j", (changes, hooks) => expect(dueAfter(changes)).toEqual(hooks));

it("repeats none for a command that starts nothing", () => {
  expect(dueAfter({ web: { action: "update" } }, "created")).toEqual([]);
});
