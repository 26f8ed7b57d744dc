import { pino } from "pino";
import { expect, it } from "vitest";
import { startBackupState } from "../../../test/support/backup-state.js";
import { modelOf, tieOf } from "../../state/placement/ties.js";
import { unitHash } from "../../state/writes/registry.js";
import { Converter } from "./controller/converter.js";
import { MoveController } from "./controller/move-controller.js";

const PLAIN = "data@0123456789abcdef/m2";
const REPLACE = { type: "replace", units: ["db.service"] } as const;
const WAIT = { type: "wait" };

/** db runs on a plain volume of m2, and a rollout brings a file that asks for snapshots. */
async function start() {
  const cluster = { ...(await startBackupState()), log: pino({ level: "silent" }) };
  const { view, models, store, keys, put } = cluster;
  for (const [id, { value }] of [...view.machines]) {
    await put("machine", id, { ...value, capabilities: [...value.capabilities, "snapshots"] });
  }
  await cluster.unit("db", "Volume=data:/data");
  const content = `${view.units.get("db.service").value.content}VolumePolicy=data snapshots=yes\n`;
  const hash = unitHash(content);
  const rollout = {
    hash,
    units: ["db.service"],
    before: {},
    contents: { [hash]: content },
    reason: "",
    strategy: { atOnce: 1, healthyMs: 0, deadlineMs: 60_000, canaries: 0, revert: false },
  };
  const setPhase = (phase: string) => put("rollout", "db.service", { ...rollout, phase });
  await setPhase("running");
  const { revision: leadership } = await store.put(keys.engine, '"m1"');
  const converter = new Converter(cluster);
  const move = () => [...view.records.volumeMove.values()][0]?.value;
  return {
    ...cluster,
    move,
    setPhase,
    admit: () => converter.admit("db.service", REPLACE),
    replace: () => put("unit", "db.service", { content, hash }),
    precopy: () => put("volumeCopy", PLAIN, { precopied: move().volumes[0].id }),
    runs: (unit: string) => tieOf(modelOf(`${unit}.service`, view, models), view).machine === "m2",
    async tick() {
      await converter.run(leadership);
      await new MoveController(cluster).run(leadership);
    },
  };
}

it("holds the rollout until the first copy is made, and the stop until the unit has its file", async () => {
  const { admit, tick, precopy, replace, runs } = await start();
  expect(admit()).toEqual(WAIT);
  await tick();
  expect([admit(), runs("db")]).toEqual([WAIT, true]);
  await precopy();
  await tick();
  expect([admit(), runs("db")]).toEqual([REPLACE, true]);
  await replace();
  await tick();
  expect(runs("db")).toBe(false);
});

it("does not tell a stopped unit that its data moves to another machine", async () => {
  const { tick, precopy, replace, view, models } = await start();
  await tick();
  await precopy();
  await replace();
  await tick();
  const { reason } = tieOf(modelOf("db.service", view, models), view);
  expect(reason).toMatch(/^its data is being switched to another copy on /);
});

it("is withdrawn with its rollout, and begins again with the next", async () => {
  const { tick, setPhase, move } = await start();
  await tick();
  await setPhase("failed");
  await tick();
  expect(move()).toBeUndefined();
  await setPhase("running");
  await tick();
  expect(move()).toMatchObject({ warming: true });
});

it("lets the rollout continue if the copy fails", async () => {
  const { tick, put, move, admit, runs } = await start();
  await tick();
  await put("volumeCopy", `data@${move().volumes[0].id}/m2`, { error: "disk full" });
  await tick();
  expect([move().failure.reason, admit(), runs("db")]).toEqual([
    "volume data: disk full",
    REPLACE,
    true,
  ]);
});

it("stops a site only after the worker that shares its volume", async () => {
  const { unit, tick, precopy, replace, runs, remove } = await start();
  await unit("web", "Volume=data:/data\nPublishPort=80:80");
  await tick();
  await precopy();
  await replace();
  await tick();
  await tick();
  expect([runs("db"), runs("web")]).toEqual([false, true]);
  await remove("schedule", "db.service");
  await tick();
  expect(runs("web")).toBe(false);
});
