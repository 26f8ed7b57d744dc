import { ClientError } from "@flotilla/client";
import { expect, it, vi } from "vitest";
import { contextOf } from "../../../test/context.js";
import { update } from "./update.js";

const TAG = "registry.example/app:1";
const [OLD, NEW] = ["1", "2"].map((digit) => `sha256:${digit.repeat(64)}`);

async function run(options, facts = {}, refusesRollback = false) {
  const image = {
    reference: TAG,
    services: ["web"],
    status: "available",
    deployed: OLD,
    latest: NEW,
  };
  const warnings = ["warning: worker keeps the old image\n  hint: deploy it"];
  const plan = { services: [], containers: [], warnings };
  const deployment = {
    project: "shop",
    action: "up",
    phase: "done",
    revision: 4,
    services: [],
    containers: [],
    warnings: [],
    ...facts,
  };
  const deployments = {
    list: async () => [],
    prepare: async () => deployment,
    checkImages: async () => [image],
    plan: vi.fn(async (_project, { action }) => {
      if (refusesRollback && action === "rollback") throw new ClientError("project-conflict", "no");
      return plan;
    }),
    submit: vi.fn(async () => ({ deployment, plan })),
    follow: () => [deployment],
  };
  const images = { pull: vi.fn() };
  const { context, printed } = contextOf({ deployments, images });
  const command = { optsWithGlobals: () => ({ projectName: "shop" }) };
  await update({ context, command, environment: { DOCKER_CONFIG: "/nonexistent" } }, [], options);
  return { ...deployments, ...images, printed };
}

it("shows the images and warnings of a dry run, and neither pulls nor submits", async () => {
  const { pull, submit, printed } = await run({ dryRun: true, checkpoint: true });
  expect(printed[0]).toContain("from 111111111111 to 222222222222");
  expect(printed).toContain("  hint: deploy it");
  expect([pull.mock.calls, submit.mock.calls]).toEqual([[], []]);
});

it("plans and submits --no-checkpoint, and then offers a rollback without data", async () => {
  const { plan, submit, printed } = await run({ checkpoint: false });
  const request = { action: "update", images: { [TAG]: NEW }, checkpoint: false };
  expect(plan).toHaveBeenCalledWith("shop", request);
  expect(submit).toHaveBeenCalledWith("shop", expect.any(String), { request }, expect.anything());
  expect(printed.at(-1)).toMatch(/To undo it: flotilla compose -p shop rollback 3$/);
});

it("offers its own checkpoint, and with a date the one from before an earlier failure", async () => {
  const lastWorked = { revision: 1, checkpointAt: Date.UTC(2030, 0, 1) };
  const facts = { at: Date.UTC(2030, 0, 2), checkpointOf: 3, lastWorked };
  const { printed } = await run({ checkpoint: true }, facts);
  const text = printed.join("\n");
  expect(text).toContain("To undo it: flotilla compose -p shop rollback --data 3");
  expect(text).toContain(
    "since Tue 2030-01-01 00:00:00 UTC: flotilla compose -p shop rollback --data 1",
  );
});

it("offers no rollback that the cluster would refuse", async () => {
  const { printed } = await run({ checkpoint: false }, {}, true);
  expect(printed.join("\n")).toMatch(/Project shop is updated\.$/);
});
