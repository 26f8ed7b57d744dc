import { readdirSync } from "node:fs";
import { expect, it } from "vitest";
import { MigrationWorld, oldDeployment } from "../../../test/support/migration-world.js";
import { RECORD_FORMAT } from "../../state/records.js";
import { deploymentClaims } from "../deployments/accept/claims.js";
import { newProject } from "../projects/records.js";
import { MIGRATIONS } from "./list.js";

async function migrated(prepare: (world: MigrationWorld) => Promise<unknown> = async () => {}) {
  const world = await MigrationWorld.start();
  await world.addOldRecords();
  await prepare(world);
  await (await world.lead()).pass();
  return world;
}

it("has a numbered file for each migration, and ends in the format that this release reads", () => {
  const numbers = readdirSync(import.meta.dirname).flatMap(
    (file) => /^(\d+)-[\w-]+\.ts$/.exec(file)?.[1] ?? [],
  );
  expect(numbers.sort().map(Number)).toEqual(MIGRATIONS.map((_, index) => index + 1));
  expect(Math.max(...MIGRATIONS.map(({ format = 1 }) => format))).toBe(RECORD_FORMAT);
});

it("gives old deployments their claims in place of their intents, which a view shows beforehand", async () => {
  const shown = ({ view }) => [...view.records.deployment.values()].map(({ value }) => value);
  let before: unknown;
  const world = await migrated(async (world) => {
    before = shown(world);
    expect(deploymentClaims.operations(world.view)).toMatchObject([
      {
        operation: "deployment",
        resources: ["project:shop", expect.stringMatching(/^unit:shop-web/)],
      },
    ]);
  });
  expect(shown(world)).toEqual(before);
  expect(await world.stored("deployment", "shop/0")).toMatchObject({ claims: { granted: true } });
  const { intent: _, ...migratedRecord } = oldDeployment("done");
  expect(await world.stored("deployment", "shop/1")).toEqual(migratedRecord);
});

it("reads more than one page, keeps unknown fields, and leaves unreadable records alone", async () => {
  const newer = { ...oldDeployment("done"), format: 2 };
  const world = await migrated(async (world) => {
    const names = Array.from({ length: 70 }, (_, i) => `many/${i}`);
    const record = { ...oldDeployment("done"), later: 1 };
    await Promise.all(names.map((name) => world.put("deployment", name, record)));
    await world.put("deployment", "shop/newer", newer);
  });
  const many = Object.entries(await world.content()).filter(([key]) => key.includes("/many/"));
  expect(many.filter(([, value]) => /"later"/.test(value) && !/"intent"/.test(value))).toHaveLength(
    70,
  );
  expect(await world.stored("deployment", "shop/newer")).toEqual(newer);
});

it("deletes a project's settings only if its declaration has the same", async () => {
  const differing = { ...newProject(1), services: {}, checkpointPolicy: { keep: 5 } };
  const world = await migrated(async (world) => {
    await world.put("project", "undeclared", differing);
    await world.put("project", "newer", differing);
    await world.put("declaration", "newer", await world.stored("declaration", "shop"));
  });
  const projects = ["shop", "undeclared", "newer"].map((name) => world.stored("project", name));
  expect(await Promise.all(projects)).toEqual([newProject(1), differing, differing]);
});

it("deletes the guard unit of ingress", async () => {
  const { view } = await migrated();
  expect([view.units.size, view.desired.size]).toEqual([0, 0]);
});

it.each([
  ["whose roster record lacks inPlace", (world) => world.put("roster", "w", { name: "w", ip: "" })],
  ["without a roster record", (world) => world.remove("roster", "w")],
])("keeps the guard unit for a down machine %s, until it is removed", async (_, change) => {
  const world = await migrated(async (world) => {
    await world.addMachine("w", { role: "worker" });
    await world.remove("machine", "w");
    await change(world);
  });
  const { view } = world;
  expect([world.version().version, view.units.size, view.desired.size]).toEqual([
    MIGRATIONS.length,
    1,
    1,
  ]);

  await world.put("member", "w", { ...(await world.stored("member", "w")), removed: true });
  await (await world.lead()).pass();
  expect([view.units.size, view.desired.size]).toEqual([0, 0]);
});
