// A finished container holds nothing: each way to finish, crossed with each thing that it could hold.

import { describe, expect, it } from "vitest";
import { addressDemand } from "../src/features/network/subnets/demand.js";
import { planAddresses } from "../src/features/network/subnets/plan-addresses.js";
import { obstacle } from "../src/features/standby/controller/observe.js";
import { listVolumes } from "../src/features/volumes/catalog.js";
import { isStarting } from "../src/state/placement/arrivals.js";
import { launchOf } from "../src/state/runs/launch.js";
import { parseUnit } from "../src/state/units/unit-models.js";
import { startLostDataWorld } from "./support/lost-data-world.js";

const TOOL = "tool.service";
const COMPOSE = "[X-Compose]\nProject=shop\nService=tool";
const ONE_OFF = "[Container]\nLabel=flotilla.one-off=yes";
const exit = (code) => (launch) => ({ lastRun: { launch, exit: { code, failed: code !== 0 } } });

/** By kind: the lines of its file, and the fields that its end adds to its desired record. */
const KINDS = {
  "a one-off that has succeeded": [ONE_OFF, exit(0)],
  "a one-off that has failed": [ONE_OFF, exit(1)],
  "a service that has exited": [COMPOSE, (launch) => ({ exited: launch })],
  "a service that has failed": [COMPOSE, exit(1)],
};
const HOST_PATH = "[Container]\nVolume=/srv/backup:/archive";
const TIES = {
  "a host path": HOST_PATH,
  "a host path and Sticky=": `Sticky=yes\n${HOST_PATH}`,
  "a machine": "[X-Fleet]\nMachineID=m1",
  "a volume of a unit that cannot move": "[Container]\nVolume=other:/other",
};

/** `app` and the running `tool` share the volume `data` on m1. `fixed` and its volume cannot leave m1. */
async function setUp([kind, endOf], lines = "") {
  const world = await startLostDataWorld();
  await world.reset("m1", "m2");
  await world.unit("app.service", ["data"]);
  await world.unit("fixed.service", ["other"], ["[X-Fleet]\nMachineID=m1"]);
  await world.unit(TOOL, ["data"], [lines, kind]);
  for (const volume of ["data", "other", "cache"]) await world.volume(volume, "m1");
  const finish = () =>
    world.put("desired", TOOL, { state: "launched", ...endOf(launchOf(world.view, TOOL)) });
  return { ...world, finish, homeOf: (volume) => world.value("volume", volume).machine };
}

describe.each(Object.entries(KINDS))("%s", (_, kind) => {
  it.each(Object.entries(TIES))("prevents no failover with %s", async (_, lines) => {
    const world = await setUp(kind, lines);
    await world.standby("data", "m2", 0);
    expect(obstacle(world, world.groups.of("data"), "m2")).toBeDefined();

    await world.finish();
    await world.remove("machine", "m1");
    await world.run("volume promote data");
    expect([world.dataOf("data"), world.dataOf("other")]).toEqual(["standby", "current"]);
  });

  it.each(Object.entries(TIES))("prevents no move with %s", async (_, lines) => {
    const world = await setUp(kind, lines);
    await expect(world.run("volume move data m2")).rejects.toThrow(/cannot run|outside volumes/);

    await world.finish();
    await world.run("volume move data m2");
    expect([world.homeOf("data"), world.homeOf("other")]).toEqual(["m2", "m1"]);
    expect(world.value("sticky", TOOL)?.machine).not.toBe("m2");
    expect(world.findings()).toEqual([]);
  });

  it("holds no port, and delays no drain", async () => {
    const port = "[Container]\nPublishPort=8080:80";
    const world = await setUp(kind, port);
    await world.put("schedule", TOOL, { machine: "m1", reason: "" });
    await world.unit("next.service", ["data"], [port]);
    const unplaced = () => world.planner.current().plan().waiting;
    expect(unplaced()).toContain("next.service");

    await world.finish();
    expect(unplaced()).not.toContain("next.service");
    expect(isStarting(TOOL, world.view, world.models)).toBe(false);
  });

  it.each([
    ["started", { run: "again" }, [TOOL]],
    ["stopped", { state: "loaded" }, []],
  ])("leaves its memory to its successor when it is %s", async (_, request, expected) => {
    const memory = "[Service]\nMemoryMax=3G";
    const world = await setUp(kind, memory);
    const capacity = { memory: 4 * 1024 ** 3 };
    await world.put("machine", "m1", { ...world.value("machine", "m1"), capacity });
    await world.finish();
    await world.unit("web.service", ["data"], [memory]);
    for (const unit of [TOOL, "web.service"])
      await world.put("schedule", unit, { machine: "m1", reason: "" });
    const evicted = () =>
      world.planner
        .current()
        .plan()
        .actions.filter(({ type }) => type === "unschedule")
        .map(({ unit }) => unit);
    expect(evicted()).toEqual([]);

    await world.put("desired", TOOL, { ...world.value("desired", TOOL), ...request });
    expect(evicted()).toEqual(expected);
  });

  it("keeps its volumes from being removed or pruned", async () => {
    const world = await setUp(kind, "[Container]\nVolume=cache:/cache");
    await world.finish();
    expect(listVolumes(world).find(({ name }) => name === "cache").units).toEqual([TOOL]);
    await expect(world.run("volume rm cache")).rejects.toThrow("tool.service uses it");
  });
});

describe("a move", () => {
  const service = KINDS["a service that has exited"];

  it.each([
    ["takes a finished service's other volume along", service, "m2"],
    ["leaves a finished one-off's other volume", KINDS["a one-off that has succeeded"], "m1"],
  ])("%s", async (_, kind, home) => {
    const world = await setUp(kind, "[Container]\nVolume=cache:/cache");
    await world.finish();
    await world.run("volume move data m2");
    expect([world.homeOf("cache"), world.dataOf("cache")]).toEqual([home, "current"]);
  });

  it("guards the files of a finished service that is named, or is the only user", async () => {
    const world = await setUp(service, HOST_PATH);
    await world.finish();
    await expect(world.run(`volume move --unit ${TOOL} m2`)).rejects.toThrow("outside volumes");
    await world.remove("unit", "app.service");
    await expect(world.run("volume move data m2")).rejects.toThrow("outside volumes");
  });

  it("counts a scheduled job between its runs", async () => {
    const timed = (launch) => ({ run: "r", timed: { run: "r" }, exited: `${launch}/r` });
    const world = await setUp([COMPOSE, timed], HOST_PATH);
    await world.finish();
    await expect(world.run("volume move data m2")).rejects.toThrow("outside volumes");
  });
});

it("gives a finished container's fixed address to another one that names it", () => {
  const networks = [
    { name: "home", ip: "172.20.0.2", pool: { subnet: "172.20.0.0/24", gateway: "172.20.0.1" } },
  ];
  const view = { records: { networkPeer: new Map(), keptIdentity: new Map() } };
  const units = new Map();
  let leases = new Map();
  function holdersAfter(name, isFinished) {
    const { model } = parseUnit(name, "[Container]\nImage=localhost/a\n");
    units.set(name, { model, networks, isLaunched: true, isFinished });
    // One pass releases an address, and the next one leases it.
    for (let pass = 0; pass < 2; pass++)
      leases = planAddresses(leases, addressDemand(view, units, []));
    return [...leases.keys()];
  }

  expect(holdersAfter(TOOL, true)).toEqual([expect.stringContaining("tool")]);
  expect(holdersAfter("next.service", false)).toEqual([expect.stringContaining("next")]);
});
