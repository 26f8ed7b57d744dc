import { createClient } from "@flotilla/client";
import { pino } from "pino";
import { expect, it } from "vitest";
import { startBackupState } from "../../../test/support/backup-state.js";
import { serve } from "../../../test/support/serve.js";
import { rolloutRoutes } from "../../api/rollout-routes.js";
import { Router } from "../../api/router.js";
import { UnitReader } from "../../api/unit-info.js";
import { unitRoutes } from "../../api/unit-routes.js";
import { Registry } from "../../state/writes/registry.js";
import { Binder } from "./controller/binder.js";
import { planMove } from "./controller/plan-move.js";
import { switchWrites } from "./controller/switch-writes.js";
import { volumeResolver } from "./resolver.js";

const DB = "db.service";
const fileOf = (lines, placement) =>
  `[Container]\nImage=localhost/a\n${lines}\n[X-Flotilla]\n${placement}\n`;

/** The routes of units, with `db` on m2. */
async function startWith(lines: string) {
  const world = await startBackupState();
  const { view, models } = world;
  await world.unit("db", lines, "Machine=m2");
  if (lines === "Volume=/data") {
    await world.put("volumeCopy", `anon@${"0".repeat(16)}/m2`, { unit: DB, destination: "/data" });
  }
  await new Binder({ ...world, log: pino({ enabled: false }) }).run(0);

  const router = new Router();
  const reader = new UnitReader(view, models, { reason: () => undefined });
  const registry = new Registry(world);
  const options = { ...world, registry, reader, resolvers: [volumeResolver(view)] };
  unitRoutes(router, options);
  rolloutRoutes(router, options);
  const api = createClient({ endpoints: [(await serve(router)).url] });
  const replace = (content) => api.put(DB, { content, desired: "launched", replace: true });
  return { world, api, replace };
}

it.each([
  ["Volume=/data", /^run/],
  ["Volume=rows:/data", /^run/],
  ["Volume=/srv/db:/data", /^stop the unit, copy \/srv\/db to m1, run/],
  ["[Service]\nStateDirectory=db", /^stop the unit, copy StateDirectory=db to m1, run/],
])("refuses another machine for %j, until the move that it names", async (lines, start) => {
  const { world, api, replace } = await startWith(lines);
  const content = fileOf(lines, "Machine=m1");
  const error = await replace(content).catch((error) => error);
  expect(error.message).toContain("is on m2, which its placement does not allow");
  expect(error.hint).toMatch(start);
  expect(error.hint).toContain("flotilla volume move --unit --force db.service m1,");
  await expect(api.putRollout(DB, { content })).rejects.toThrow("does not allow");
  expect(world.view.units.get(DB).value.content).toContain("Machine=m2");

  const volumes = lines.includes("rows") ? ["rows"] : [];
  const move = planMove(world, { units: [DB], volumes }, "m1", { force: true });
  const { revision } = await world.store.txn({ compare: [], success: switchWrites(world, move) });
  await world.view.reaches(revision);
  await replace(content);
  const { actions } = world.planner.current().plan();
  expect(actions).toContainEqual(expect.objectContaining({ type: "schedule", machine: "m1" }));
});

it.each(["[X-Fleet]\nMachineID=m1", "[X-Fleet]\nMachineMetadata=disk=ssd", "Machine=typo"])(
  "refuses %j",
  async (placement) => {
    const { replace } = await startWith("Volume=/data");
    await expect(replace(fileOf("Volume=/data", placement))).rejects.toThrow("does not allow");
  },
);

it.each([
  ["Volume=/data", "Volume=/data", "Machine=m1 m2"],
  ["Volume=/data", "Volume=/data", "Machine=m1\nSticky=no"],
  ["Volume=/data", "Tmpfs=/data", "Machine=m1"],
  ["Volume=/srv/db:/data", "", "Machine=m1"],
])("lets %j become %j with %j", async (before, after, placement) => {
  const { replace } = await startWith(before);
  expect((await replace(fileOf(after, placement))).created).toBe(false);
});

it("does not refuse the rollback to a revision", async () => {
  const { api } = await startWith("Volume=/data");
  const content = fileOf("Volume=/data", "Machine=m1");
  expect((await api.putRollout(DB, { content }, { keepProtection: true })).phase).toBe("running");
});
