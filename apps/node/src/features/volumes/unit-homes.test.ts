import { pino } from "pino";
import { describe, expect, it } from "vitest";
import { startBackupState } from "../../../test/support/backup-state.js";
import { wouldLackWrites } from "../../state/rollouts/surge.js";
import { parseUnit } from "../../state/units/unit-models.js";
import { unsavedWritesError } from "../backups/upload-copies.js";
import { leftWriteFindings } from "../local-paths/uploads/findings.js";
import { Binder } from "./controller/binder.js";
import { planMove } from "./controller/plan-move.js";
import { switchWrites } from "./controller/switch-writes.js";
import { clusterFindings } from "./findings.js";
import { refuseSplitUpdate } from "./placement.js";

const [OLD, NEW] = ["0".repeat(16), "1".repeat(16)];
const ADDRESSES = { keyFingerprint: "", ip: "", api: "", peerUrl: "", clientUrl: "" };
const REMOVED = { name: "m2", role: "worker", joinedAt: 0, removed: true, ...ADDRESSES };

/** Units are placed on m2. None has a home yet, as after an update from 0.7.0. */
async function startWorld() {
  const state = await startBackupState();
  const { view, planner, put } = state;
  const binder = new Binder({ ...state, log: pino({ enabled: false }) });
  // The fence of a leader holds while no other has been elected.
  const bind = () => binder.run(0);
  return {
    ...state,
    bind,
    /** Reports a volume, as a machine does that has started a container with it. */
    copy: (name, machine = "m2", fields = {}, id = OLD) =>
      put("volumeCopy", `anon-${name}@${id}/${machine}`, {
        unit: `${name}.service`,
        destination: "/data",
        ...fields,
      }),
    /** Returns the machines that the leader's next plan gives to units. */
    async placed() {
      await bind();
      const actions = planner
        .current()
        .plan()
        .actions.filter(({ type }) => type === "schedule");
      return Object.fromEntries(actions.map(({ unit, machine }) => [unit.split(".")[0], machine]));
    },
    async destroy(name) {
      for (const kind of ["unit", "desired", "schedule"])
        await state.remove(kind, `${name}.service`);
      await bind();
    },
    async submit(name) {
      await state.unit(name, "");
      await state.remove("schedule", `${name}.service`);
    },
    homeOf: (name) => view.records.sticky.get(`${name}.service`)?.value.machine,
  };
}

describe("a unit whose machine is down", () => {
  it.each([
    ["an image's volume", "", "", {}, true],
    ["a volume that is still empty", "Volume=/data", "", { empty: true }, true],
    ["a path of the host", "Volume=/srv/app:/app", "", undefined, true],
    ["a StateDirectory=", "[Service]\nStateDirectory=app", "", undefined, true],
    ["Sticky=no", "Volume=/data\nVolume=/srv/app:/app", "Sticky=no", {}, false],
    ["a volume for sockets", "Volume=/run/app", "", { destination: "/run/app" }, false],
    ["a volume that it no longer mounts", "Tmpfs=/data", "", {}, false],
    ["an upload", "Volume=%C/flotilla-compose/%n/0/content:/app", "", undefined, false],
  ])("with %s", async (_, lines, policy, copy, waits) => {
    const world = await startWorld();
    await world.unit("db", lines, policy);
    if (copy) await world.copy("db", "m2", copy);
    await world.remove("machine", "m2");
    expect(Object.keys(await world.placed())).toEqual(waits ? [] : ["db"]);
  });

  it("holds back the units that it follows, until it is destroyed", async () => {
    const world = await startWorld();
    await world.unit("leader", "");
    await world.unit("web", "[X-Fleet]\nMachineOf=leader.service");
    await world.unit("db", "[X-Fleet]\nMachineOf=web.service");
    await world.placed();
    await world.copy("db");
    await world.placed();
    await world.remove("machine", "m2");
    expect(await world.placed()).toEqual({});
    await world.destroy("db");
    expect(Object.keys(await world.placed()).sort()).toEqual(["leader", "web"]);
  });

  it("starts elsewhere with its leader after the command that doctor prints", async () => {
    const world = await startWorld();
    await world.unit("web", "");
    await world.unit("db", "[X-Fleet]\nMachineOf=web.service");
    await world.copy("db");
    await world.remove("machine", "m2");
    await world.bind();
    const [{ what, hint }] = clusterFindings({ ...world, advice: {} });
    expect(what).toBe("it waits: its anonymous volume is on m2, which is down");
    expect(hint).toContain("run flotilla volume move --unit --no-copy db.service m1 ");

    const move = planMove(world, { units: ["db.service"], volumes: [] }, "m1", { copy: false });
    const { revision } = await world.store.txn({ compare: [], success: switchWrites(world, move) });
    await world.view.reaches(revision);
    expect(await world.placed()).toEqual({ db: "m1", web: "m1" });
  });
});

describe("a unit with a writable upload", () => {
  const UPLOAD = "Volume=%C/flotilla-compose/%n.www-abcdef/content:/www";
  const DIRECTORY = "/var/cache/flotilla-compose/web.service.www-abcdef";
  const WEB = { units: ["web.service"], volumes: [] };
  const write = (world, unit = "web.service") =>
    world.put("writtenUpload", `${unit}.www-abcdef/m2`, { unit });

  it.each([
    ["waits for its machine once it has written", UPLOAD, "", true, []],
    ["fails over if it has not written", UPLOAD, "", false, ["web"]],
    ["fails over with Sticky=no", UPLOAD, "Sticky=no", true, ["web"]],
    ["fails over once the mount is read-only", `${UPLOAD}:ro`, "", true, ["web"]],
  ])("%s", async (_, lines, policy, hasWritten, placed) => {
    const world = await startWorld();
    await world.unit("web", lines, policy);
    if (hasWritten) await write(world);
    await world.remove("machine", "m2");
    expect(Object.keys(await world.placed())).toEqual(placed);
  });

  it("leaves a lost machine after the printed command, and its writes are named later", async () => {
    const world = await startWorld();
    await world.unit("web", UPLOAD);
    await write(world);
    const m2 = world.value("machine", "m2");
    await world.remove("machine", "m2");
    await world.bind();
    const [{ what, hint }] = clusterFindings({ ...world, advice: {} });
    expect(what).toBe("it waits: it has written to an upload on m2, which is down");
    expect(hint).toContain("--no-copy web.service m1 (web.service starts without the files");

    const move = planMove(world, WEB, "m1", { copy: false });
    const { revision } = await world.store.txn({ compare: [], success: switchWrites(world, move) });
    await world.view.reaches(revision);
    expect(await world.placed()).toEqual({ web: "m1" });
    await world.put("machine", "m2", m2);
    expect(leftWriteFindings(world)).toMatchObject([{ hint: expect.stringContaining(DIRECTORY) }]);
  });

  it("returns to a draining machine that found its writes as it stopped it", async () => {
    const world = await startWorld();
    await world.unit("web", UPLOAD);
    await world.put("machine", "m2", { ...world.value("machine", "m2"), availability: "draining" });
    await world.remove("schedule", "web.service");
    await write(world);
    expect(await world.placed()).toEqual({});
    expect(world.value("schedule", "web.service").machine).toBe("m2");
    expect(() => planMove(world, WEB, "m1", {})).toThrow("which a move does not copy");
  });

  it.each([
    ["on its machine", "", "m2", undefined],
    [
      "on its former machine",
      "",
      "m1",
      `what web.service has written to ${DIRECTORY}/content on m2`,
    ],
    ["of a global unit", "[X-Fleet]\nGlobal=true", "m2", "the backup is partial"],
    ["that are disposable", "Sticky=no", "m1", undefined],
    ["of a global unit that are disposable", "Sticky=no\n[X-Fleet]\nGlobal=true", "m2", undefined],
  ])("decides whether a backup lacks writes %s", async (_, policy, machine, text) => {
    const world = await startWorld();
    await world.unit("web", UPLOAD, policy, machine);
    expect(world.models.get("web.service", world.value("unit", "web.service")).model).toBeDefined();
    expect(unsavedWritesError(world)).toBeUndefined();
    await write(world);
    expect(unsavedWritesError(world)?.message).toEqual(text && expect.stringContaining(text));
  });

  it("gets no extra instance, unless its new file gives the writes up", async () => {
    const world = await startWorld();
    await world.unit("web@1", UPLOAD);
    const { content } = world.value("unit", "web@1.service");
    const lacks = (file) => wouldLackWrites("web@.service", file, world.view);
    expect(lacks(content)).toBe(false);
    await write(world, "web@1.service");
    expect([lacks(content), lacks(`${content}Sticky=no\n`)]).toEqual([true, false]);
  });
});

it("is neither drained nor rebalanced", async () => {
  const world = await startWorld();
  for (const name of ["a", "b", "c", "d"]) await world.unit(name, "");
  for (const name of ["a", "b", "c"]) await world.copy(name);
  await world.bind();
  const unitsOf = (actions) => [...new Set(actions.map(({ unit }) => unit))];
  expect(unitsOf(world.planner.current().rebalance(4))).toEqual(["d.service"]);
  const { value } = world.view.machines.get("m2");
  await world.put("machine", "m2", { ...value, availability: "draining" });
  expect(unitsOf(world.planner.current().drain(4))).toEqual(["d.service"]);
});

describe("a unit that is destroyed and submitted again", () => {
  it("returns to the volume that it used last, which need not be the newest", async () => {
    const world = await startWorld();
    await world.unit("db", "", "", "m3");
    await world.copy("db", "m3");
    await world.copy("db", "m1", {}, NEW);
    await world.bind();
    await world.destroy("db");
    await world.submit("db");
    expect(await world.placed()).toEqual({ db: "m3" });
  });

  it("finds the newest volume with files, if it has never had a home", async () => {
    const world = await startWorld();
    await world.copy("db", "m3");
    await world.copy("db", "m1", { empty: true }, NEW);
    await world.submit("db");
    expect(await world.placed()).toEqual({ db: "m3" });
  });

  it.each([
    ["its volume is deleted", (world) => world.copy("db", "m2", { discard: true })],
    ["its machine is removed", (world) => world.put("member", "m2", REMOVED)],
  ])("is free once %s", async (_, change) => {
    const world = await startWorld();
    await world.unit("db", "");
    await world.copy("db");
    await world.bind();
    await world.destroy("db");
    expect(world.homeOf("db")).toBe("m2");
    await world.remove("machine", "m2");
    await change(world);
    await world.bind();
    expect(world.homeOf("db")).toBeUndefined();
  });
});

it("moves with the named volume of a unit that it follows", async () => {
  const world = await startWorld();
  await world.unit("db", "Volume=rows:/rows");
  await world.unit("web", "[X-Fleet]\nMachineOf=db.service");
  await world.copy("web");
  await world.bind();
  const { units, volumes } = planMove(world, { units: [], volumes: ["rows"] }, "m1", {});
  expect(units).toEqual(["db.service", "web.service"]);
  expect(volumes.map(({ name, fetch }) => fetch && name)).toEqual(["rows", "anon-web"]);
});

it("refuses a named volume of another machine, unless that replaces the anonymous one", async () => {
  const world = await startWorld();
  await world.unit("other", "Volume=rows:/rows", "", "m1");
  await world.unit("db", "");
  await world.copy("db");
  await world.bind();
  const update = (line) => () => {
    const { model } = parseUnit("db.service", `[Container]\nImage=localhost/a\n${line}\n`);
    refuseSplitUpdate({ name: "db.service", model }, world.view);
  };
  expect(update("Volume=rows:/rows")).toThrow("the anonymous volume of db.service is on m2");
  expect(update("Volume=rows:/data")).not.toThrow();
});
