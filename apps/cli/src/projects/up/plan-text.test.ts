import { expect, it } from "vitest";
import { changesText } from "./plan-text.js";

const instances = ["shop-a@1.service"];
const NOTHING = { service: "a", changed: [], instances, add: [], start: [], remove: [] };

it.each([
  [{ action: "create", instances: [...instances, "shop-a@2.service"] }, "2 replicas"],
  [{ action: "create", isJob: true }, "job, runs once"],
  [{ action: "create", isJob: true, timer: "shop-a.timer" }, "job, runs on its schedule"],
  [{ action: "create", instances: ["shop-a.service"] }, "on every machine"],
  [{ action: "start", start: instances }, "1 not running"],
  [{ action: "start", start: instances, isJob: true }, "the job runs again"],
  [
    { action: "replace", changed: ["its pod"] },
    "a service joins or leaves its pod, so all of their containers are recreated",
  ],
])("explains %j without a Compose file, as for a rollback", (plan, text) => {
  const row = changesText({ services: [{ ...NOTHING, ...plan }] });
  expect(row.trim().split(/ {2,}/)).toEqual([plan.action, "a", text]);
});
