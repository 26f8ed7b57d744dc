import { expect, it } from "vitest";
import { explain, plan, Scheduler } from "../src/index.js";
import { Random, randomChanges, randomState } from "./sim/random.js";
import { applied, lines, placed, stateOf } from "./states.js";

const tcp = (first, last = first, more = {}) => ({ first, last, protocol: "tcp", ...more });

/** `ports` is by unit name, without `.service`. */
function withPorts(machines, units, ports) {
  const named = Object.entries(units).map(([name, unit]) => [`${name}.service`, unit]);
  const state = stateOf(machines, Object.fromEntries(named));
  const jobs = state.units.map((job) => ({ ...job, ports: ports[job.name.split(".")[0]] }));
  return { ...state, units: jobs };
}

it("prefers a free port to an empty machine, and explains why", () => {
  const units = { shop: { on: "n1" }, x: { on: "n2" }, y: { on: "n2" }, blog: {} };
  const state = withPorts(["n1", "n2"], units, { shop: [tcp(80, 90)], blog: [tcp(85)] });
  expect(lines(plan(state))).toEqual(["schedule blog.service n2"]);
  expect(explain(state, "blog.service")[0].refusals).toEqual([
    { machine: "n1", option: "Ports", reason: "port 85/tcp is used by shop.service" },
  ]);
});

it.each([
  ["the same port", tcp(80), tcp(80), 1],
  ["adjacent ranges", tcp(80, 89), tcp(90, 99), 2],
  ["TCP and UDP", tcp(53), tcp(53, 53, { protocol: "udp" }), 2],
  ["two addresses", tcp(80, 80, { ip: "10.0.0.1" }), tcp(80, 80, { ip: "10.0.0.2" }), 2],
  ["one address and all", tcp(80, 80, { ip: "10.0.0.1" }), tcp(80), 1],
])("decides whether two units with %s fit on one machine", (_, a, b, count) => {
  const state = withPorts(["n1"], { a: {}, b: {} }, { a: [a], b: [b] });
  expect(Object.keys(placed(state))).toHaveLength(count);
});

it("leaves placed and global units where they are", () => {
  const units = { a: { on: "n1" }, b: { on: "n1" }, all: { global: true }, c: {} };
  const ports = { a: [tcp(80)], b: [tcp(80)], all: [tcp(80, 81)], c: [tcp(81)] };
  const state = withPorts(["n1", "n2"], units, ports);
  expect(plan(state)).toMatchObject({ actions: [], waiting: ["c.service"] });
  expect(Scheduler.of(state).globalUnits("n1")).toEqual(["all.service"]);
});

it("lets units share a port if MachineOf= joins them or one has finished", () => {
  const beside = { machineOf: ["web.service"] };
  const units = { web: {}, one: beside, two: beside, job: { on: "n1", finished: true } };
  const ports = Object.fromEntries(Object.keys(units).map((name) => [name, [tcp(80)]]));
  expect(plan(withPorts(["n1"], units, ports)).waiting).toEqual([]);
});

it.each([
  ["loaded", "launched", []],
  ["loaded", "loaded", []],
  ["launched", "loaded", []],
  ["launched", "launched", ["next.service"]],
])("lets a %s and a %s unit share a port unless both run", (first, second, waiting) => {
  const units = { old: { on: "n1", desired: first }, next: { desired: second } };
  const state = withPorts(["n1"], units, { old: [tcp(80)], next: [tcp(80)] });
  expect(plan(state).waiting).toEqual(waiting);
});

it.each(["loaded", "launched"])("loads a unit away from the port of a %s one", (desired) => {
  const others = { x: { on: "n2" }, y: { on: "n2" } };
  const units = { old: { on: "n1", desired }, ...others, next: { desired: "loaded" } };
  const state = withPorts(["n1", "n2"], units, { old: [tcp(80)], next: [tcp(80)] });
  expect(lines(plan(state))).toEqual(["schedule next.service n2"]);
});

it("never adds a clash, and a session plans as a fresh scheduler does", () => {
  for (let seed = 0; seed < 150; seed++) {
    const random = new Random(seed);
    const claim = (job) =>
      job && { ...job, ports: random.chance(1, 2) ? [tcp(random.below(2))] : [] };
    const start = randomState(random);
    const units = new Map(start.units.map((job) => [job.name, claim(job)]));
    const machines = new Map(start.machines.map((machine) => [machine.id, machine]));
    let state = { ...start, units: [...units.values()] };
    const session = Scheduler.of(state);
    for (let step = 0; step < 4; step++) {
      const fresh = plan(state);
      expect(session.plan().actions, `seed ${seed}`).toEqual(fresh.actions);
      const placements = applied(state, fresh);
      for (const { type, unit, machine } of fresh.actions) {
        const { ports: own, fleet, desired } = units.get(unit) ?? {};
        if (type !== "schedule" || own.length === 0 || fleet.machineOf.length > 0) continue;
        if (desired !== "launched") continue;
        const clashes = state.units.filter(
          ({ name, ports, finished, fleet: theirs, desired: state }) =>
            name !== unit &&
            placements.get(name) === machine &&
            ports[0]?.first === own[0].first &&
            !finished &&
            state === desired &&
            theirs.machineOf.length === 0,
        );
        expect(clashes, `seed ${seed}`).toEqual([]);
      }
      const changes = randomChanges(random);
      changes.units = new Map([...changes.units].map(([name, job]) => [name, claim(job)]));
      changes.placements = new Map(fresh.actions.map(({ unit }) => [unit, placements.get(unit)]));
      for (const [name, job] of changes.units) job ? units.set(name, job) : units.delete(name);
      for (const [id, one] of changes.machines) one ? machines.set(id, one) : machines.delete(id);
      session.apply(changes);
      state = {
        ...state,
        units: [...units.values()],
        machines: [...machines.values()],
        placements,
      };
    }
  }
});
