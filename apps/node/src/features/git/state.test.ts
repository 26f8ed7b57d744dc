import { expect, it } from "vitest";
import { BUMP_REVISION } from "../../store/restore-store.js";
import { gitFindings } from "./findings.js";
import { AUTHOR, pauseForStop, withDuePause } from "./state.js";

const FOLLOW = { since: 10, asked: 1, answered: 1 };
const UP = { action: "up", author: "the unix socket", tasks: [] };

/** A view in which project shop has these deployments after it began to follow, and a manual one before. */
function viewWith(deployments, revision = 20) {
  const stored = deployments.map((value, i) => [`shop/${i}`, { value, createRevision: 11 + i }]);
  const others = [
    ["shop/earlier", { value: UP, createRevision: 10 }],
    ["shop-try/0", { value: UP, createRevision: 19 }],
  ];
  return { revision, records: { deployment: new Map([...stored, ...others]) } };
}
const pauseIn = (view) => withDuePause(view, "shop", { value: FOLLOW, modRevision: 10 }).paused;

it.each(["up", "rollback", "down", "rm"])("pauses after a manual %s", (action) => {
  expect(pauseIn(viewWith([{ ...UP, action }]))).toMatchObject({ reason: "manual-change" });
});

it.each([
  ["its own deployment", { author: AUTHOR }],
  ["the rollback of that", { action: "rollback", undoes: {} }],
  ["an automatic update", { isUnattended: true }],
  ["a scale", { keepsFiles: true }],
  ["a restart", { action: "restart" }],
  ["an up that has failed before its submission", { tasks: undefined }],
])("continues after %s", (_, fields) => {
  expect(pauseIn(viewWith([{ ...UP, ...fields }]))).toBeUndefined();
});

it("pauses in a restored cluster", () => {
  expect(pauseIn(viewWith([], 20 + BUMP_REVISION))).toMatchObject({ reason: "restored" });
});

const ran = (action, ...services) => ({ action, tasks: services.map((service) => ({ service })) });
const stopPause = (deployments, follow = FOLLOW) =>
  pauseForStop(viewWith(deployments), "shop", follow)?.message;

it("deploys over a stop only once each of its services was started again", () => {
  const stop = ran("stop", "web", "db");
  expect(stopPause([ran("start", "web"), stop])).toContain("has stopped db, web");
  expect(stopPause([stop, ran("restart", "db")])).toContain("has stopped web");
  expect(stopPause([stop, ran("start", "db", "web")])).toBeUndefined();
});

it("remembers a stop whose deployment has expired", () => {
  const follow = { ...FOLLOW, stopped: ["web"] };
  expect(stopPause([], follow)).toContain("has stopped web");
  expect(stopPause([ran("start", "web")], follow)).toBeUndefined();
});

it("deploys after the stop of a one-off container", () => {
  const tasks = [{ service: "web-run-1", isOneOff: true }];
  expect(stopPause([{ action: "stop", tasks }])).toBeUndefined();
});

it("reports a server that is down only after a while, and a refusal at once", () => {
  const codes = (reason, now) => {
    const value = { ...FOLLOW, unreachable: { obstacle: { reason, message: "" }, at: 0 } };
    const view = { records: { gitFollow: new Map([["shop", { value }]]) } };
    return gitFindings(view, now).map(({ code }) => code);
  };
  expect(codes("no-connection", 60_000)).toEqual([]);
  expect(codes("no-connection", 600_000)).toEqual(["git-unreachable"]);
  expect(codes("host-key", 0)).toEqual(["git-unreachable"]);
});
