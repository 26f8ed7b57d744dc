// Takes machines away for a while, and checks when their plain units start elsewhere.
import type { Machine } from "./cluster.js";
import type { Task } from "./edges/runtime.js";
import type { Step } from "./scenario.js";
import type { World } from "./world.js";

type Outage = Extract<Step, { type: "outage" }>;

/** The time that machines get to return afterwards. */
const RETURN_MS = 15_000;

/** Returns the function that ends the fault. */
function begin({ cluster }: World, machine: Machine, kind: Outage["kind"]): () => unknown {
  if (kind === "power") {
    cluster.powerOff(machine);
    return () => cluster.powerOn(machine);
  }

  const { promise, resolve } = Promise.withResolvers<void>();
  Object.assign(machine, { storeResumes: promise, isPartitioned: kind === "partition" });
  return () => {
    Object.assign(machine, { storeResumes: undefined, isPartitioned: false });
    resolve();
  };
}

/** Reports every start of a unit that `moves` does not expect at that time, and every one that is missing. */
export async function runOutage(world: World, { kind, machines, seconds, moves }: Outage) {
  const { clock, cluster } = world;
  const beganAt = clock.now;
  const homes = homesOf(world);
  const missing = new Set(Object.keys(moves ?? {}));
  function onStart({ sandbox: { id }, host }: Task): void {
    const after = (clock.now - beganAt) / 1_000;
    const [earliest, latest] = missing.delete(id) ? moves[id] : [Infinity, Infinity];
    const detail = `${id} on ${host.name}, after ${after.toFixed(1)} s`;
    if (after < earliest) world.report("0/a unit moved too early", detail);
    if (after > latest) world.report("0/a unit moved too late", detail);
  }

  world.on("program", onStart);
  const chosen = cluster.machines.filter(({ name }) => machines.includes(name));
  const ends = chosen.map((machine) => begin(world, machine, kind));
  await clock.sleep(seconds * 1_000);
  for (const end of ends) await end();
  await clock.sleep(RETURN_MS);
  world.off("program", onStart);

  if (missing.size > 0) world.report("0/a unit did not move", [...missing].join());
  checkReturn(world);
  if (homesOf(world) !== homes) world.report("0/a volume moved", "no outage is meant to move one");
}

function homesOf({ cluster }: World): string {
  const { volume } = cluster.machines[0].node.view.records;
  return [...volume.values()].map(({ value }) => value.machine).join();
}

/** Every machine must be registered again, and report the units that are placed on it and no others. */
function checkReturn(world: World): void {
  const { machines } = world.cluster;
  const { view } = machines[0].node;
  if (view.machines.size < machines.length) world.report("0/a machine did not return", "");
  for (const [unit, { value }] of view.schedule) {
    const reporters = [...(view.states.get(unit)?.keys() ?? [])];
    if (reporters.join() === value.machine) continue;
    world.report("0/a unit's state is wrong", `${unit} has ${reporters.length} states`);
  }
}
