import { withPins } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { digestOf, startImageState } from "../../../test/support/image-state.js";
import { ImageGate } from "./rollout-gate.js";

const DIGEST = digestOf("1");
const REPLACE = { type: "replace", units: ["web@1.service"] };

async function setUp() {
  const state = await startImageState("m1", "m2", "m3");
  const { put } = state;
  await put("schedule", "web@1.service", { machine: "m1", reason: "" });
  await put("schedule", "web@2.service", { machine: "m2", reason: "" });
  await put("imageCopy", `${DIGEST}/m2`, { error: "an earlier attempt failed" });
  const content = withPins("[Container]\nImage=web", {
    "image:docker.io/library/web:latest": DIGEST,
  });
  await put("rollout", "web@.service", {
    hash: "new",
    units: ["web@1.service", "web@2.service"],
    before: {},
    contents: { new: content },
    strategy: { atOnce: 1, healthyMs: 0, deadlineMs: 60_000, canaries: 0, revert: false },
    phase: "running",
    reason: "",
  });
  const clock = { ms: 0 };
  const gate = new ImageGate({ ...state, now: () => clock.ms });
  return { put, clock, admit: () => gate.admit("web@.service", REPLACE) };
}

it("replaces no unit until the machines of all units have the image", async () => {
  const { put, admit } = await setUp();
  await put("imageCopy", `${DIGEST}/m1`, {});
  expect(admit()).toEqual({ type: "wait" });
  await put("imageCopy", `${DIGEST}/m2`, {});
  expect(admit()).toBe(REPLACE);
});

it("fails the rollout with a machine's error", async () => {
  const { put, admit } = await setUp();
  await put("imageCopy", `${DIGEST}/m2`, { error: "disk full" });
  const reason = "m2 cannot pull web:latest: disk full";
  const failure = { cause: "image", machine: "m2" };
  expect(admit()).toEqual({ type: "turn", phase: "failed", reason, failure });
});

it("fails the rollout at its deadline", async () => {
  const { clock, admit } = await setUp();
  expect(admit()).toEqual({ type: "wait" });
  clock.ms = 60_001;
  expect(admit()).toMatchObject({ reason: "m1 cannot pull web:latest: not finished after 60 s" });
});
