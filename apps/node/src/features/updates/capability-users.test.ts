import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import * as client from "@flotilla/client";
import { expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { capabilityUsers } from "../../daemon/features.js";
import { usersOf } from "./capability-users.js";

it("knows the users of every capability that has a constant", async () => {
  const { view } = await startImageState("m1");
  const source = join(import.meta.dirname, "../..");
  const declared = readdirSync(source, { recursive: true })
    .filter((file) => /(?<!\.test)\.ts$/.test(file))
    .flatMap((file) => [
      ...readFileSync(join(source, file), "utf8").matchAll(/const \w*CAPABILITY = "([a-z-]+)"/g),
    ])
    .map(([, name]) => name);
  for (const [name, value] of Object.entries(client)) {
    if (name.endsWith("_CAPABILITY")) declared.push(value);
  }
  expect(declared).toEqual(expect.arrayContaining(["route-holds", "sources"]));
  expect(
    declared.filter((name) => usersOf(name, { id: "m1" }, view, capabilityUsers) === undefined),
    "add it to its feature's capabilityUsers, or to a list in capability-users.ts",
  ).toEqual([]);
});

it("names data and operations that no unit's file mentions", async () => {
  const { view, put } = await startImageState("m1");
  await put("volumeCopy", "media@0123456789abcdef/m1", { path: "/srv/media" });
  await put("volumeCopy", "db@0123456789abcdef/m1", { snapshots: true });
  const restart = { parts: [], healthyMs: 0, deadlineMs: 1, awaitLast: true, reason: "" };
  await put("restart", "a@.service", { ...restart, phase: "running" });
  await put("restart", "b@.service", { ...restart, phase: "done" });
  expect(
    ["volume-links", "snapshots", "restarts"].map((one) => capabilityUsers(one, view)),
  ).toEqual([["volume media"], ["volume db"], ["the rolling restart of a@.service"]]);
});
