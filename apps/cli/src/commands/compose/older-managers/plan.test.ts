import { withPins } from "@flotilla/client";
import { expect, it } from "vitest";
import { planService } from "./plan.js";
import { Readiness } from "./readiness.js";

const CONTENT = "[Container]\nImage=web\nEnvironment=A=1\n";
const web = (i: number | "") => `shop-web@${i}.service`;
const unit = (name: string, more = {}) => ({
  name,
  hash: "h",
  desired: "launched",
  current: "launched",
  target: "m",
  global: false,
  ...more,
});
const state = (name: string, more = {}) => ({
  name,
  machine: "m",
  active: "active",
  sub: "running",
  launched: true,
  restarts: 0,
  ...more,
});
const SERVICE = { service: "web", unit: web(""), content: CONTENT, instances: [web(1), web(2)] };
const CURRENT = {
  units: [web(""), web(1), web(2)].map((name) => unit(name)),
  states: [state(web(1)), state(web(2))],
  content: withPins(CONTENT, { "image:web": "sha256:1" }),
  digest: "sha256:1",
};
const failed = [1, 2].map((i) => state(web(i), { active: "failed" }));
const edited = { content: CONTENT.replace("A=1", "A=2") };

it.each([
  ["nothing differs", {}, {}, { action: "none" }],
  ["it is new", {}, { units: [], content: undefined }, { action: "create" }],
  ["a value differs", edited, {}, { action: "update", changed: ["Environment"] }],
  ["the tag has moved", {}, { digest: "sha256:2" }, { action: "update", changed: ["Image"] }],
  ["no replica works", edited, { states: failed }, { action: "replace" }],
  ["replicas failed", {}, { states: failed }, { action: "start", start: [web(1), web(2)] }],
  ["it has fewer replicas", { instances: [web(1)] }, {}, { action: "scale", remove: [web(2)] }],
  [
    "an update stopped halfway",
    {},
    { units: CURRENT.units.with(1, unit(web(1), { hash: "x" })) },
    { action: "update", changed: ["the version that replicas run"] },
  ],
  [
    "it becomes global",
    { unit: "shop-web.service", instances: ["shop-web.service"] },
    { content: undefined },
    { action: "create", remove: [web(""), web(1), web(2)] },
  ],
])("plans a service if %s", (_, service, current, expected) => {
  const plan = planService(
    { ...SERVICE, ...service },
    { ...CURRENT, ...current },
    { restart: false },
  );
  expect(plan).toMatchObject(expected);
});

it("takes a container without a health check for ready only once it has stayed up", () => {
  const readiness = new Readiness({ isKnown: false });
  const at = (ms: number, more) => readiness.judge(unit(web(1)), state(web(1), more), ms).type;
  expect(at(0, { mainPid: 1 })).toBe("waiting");
  expect(at(1_500, { mainPid: 2, restarts: 1 })).toBe("waiting");
  expect(at(2_500, { mainPid: 2, restarts: 1 })).toBe("ready");
  expect(at(9_000, { sub: "auto-restart", restarts: 4 })).toBe("looping");
  expect(at(40_000, { mainPid: 3, restarts: 6 })).toBe("waiting");
  expect(at(41_000, { mainPid: 3, restarts: 6 })).toBe("ready");
});

it("does not blame a new run for the failure of the previous one", () => {
  const verdict = new Readiness({ isKnown: false }).judge(
    unit(web(1), { current: "loaded" }),
    failed[0],
    0,
  );
  expect(verdict).toEqual({ type: "waiting", status: "pending" });
});

it("says when a container will have stayed up, unless it is known to", () => {
  const judge = (readiness, ms) => readiness.judge(unit(web(1)), state(web(1), { mainPid: 1 }), ms);
  const readiness = new Readiness({ isKnown: false });
  expect([0, 700].map((ms) => judge(readiness, ms).leftMs)).toEqual([1_000, 300]);
  expect(judge(new Readiness({ isKnown: true }), 0).type).toBe("ready");
});
