import { describe, expect, it } from "vitest";
import { type Job, plan, Scheduler } from "../src/index.js";
import { lines } from "./states.js";

const home = { id: "home", metadata: {}, capacity: { memory: 100 } };
const edge = { id: "edge", metadata: { zone: "cloud", disk: "ssd" }, reservedFor: ["zone"] };
const requiring = (key: string, value: string) => ({ machineMetadata: new Map([[key, [value]]]) });
const planned = (...units: Job[]) => lines(plan({ machines: [home, edge], units }));

describe("a reserved machine", () => {
  it("gets no unit that does not select it, even if that fits nowhere else", () => {
    expect(planned({ name: "a" }, { name: "b" })).toEqual(["schedule a home", "schedule b home"]);

    const large = { name: "large", requests: { memory: 200 } };
    const [unplaced] = plan({ machines: [home, edge], units: [large] }).unplaced;
    expect(unplaced?.refusals.map(({ option }) => option)).toEqual(["Reserved", "Memory"]);
  });

  it("is selected only by the listed keys", () => {
    expect(planned({ name: "a", fleet: requiring("zone", "cloud") })).toEqual(["schedule a edge"]);
    expect(planned({ name: "a", fleet: requiring("disk", "ssd") })).toEqual([]);
    const affinity = [{ key: "zone", value: "cloud", weight: 100 }];
    expect(planned({ name: "a", affinity })).toEqual(["schedule a home"]);
  });

  it.each([
    { fleet: { machineId: "edge" } },
    { machine: "edge" },
    { tie: { machine: "edge", reason: "its data is there" } },
  ])("gets a unit with %j, and its follower", (pin) => {
    const follower = { name: "b", fleet: { machineOf: ["a"] } };
    expect(planned({ name: "a", ...pin }, follower)).toEqual([
      "schedule a edge",
      "schedule b edge",
    ]);
  });

  it("refuses a unit that is tied to another machine", () => {
    const units = [{ name: "a", tie: { machine: "home", reason: "its data is there" } }];
    const verdicts = Scheduler.of({ machines: [home, edge], units }).explain("a");
    const refusals = verdicts.find(({ machine }) => machine === "edge")?.refusals;
    expect(refusals?.map(({ option }) => option)).toEqual(["MachineID", "Reserved"]);
  });

  it("runs only the global units that select it", () => {
    const units = [
      { name: "all", fleet: { global: true } },
      { name: "cloud", fleet: { global: true, ...requiring("zone", "cloud") } },
    ];
    expect(Scheduler.of({ machines: [home, edge], units }).globalUnits("edge")).toEqual(["cloud"]);
  });

  it("gets nothing from a failover, a drain or a rebalancing", () => {
    const units = ["a", "b", "c"].map((name) => ({ name }));
    const placements = new Map(units.map(({ name }) => [name, "home"]));
    const scheduled = (actions) => actions.filter(({ type }) => type === "schedule");
    const draining = { ...home, availability: "draining" as const };

    expect(scheduled(plan({ machines: [edge], units, placements }).actions)).toEqual([]);
    const drain = Scheduler.of({ machines: [draining, edge], units, placements }).drain(3);
    expect(scheduled(drain)).toEqual([]);
    const moves = Scheduler.of({ machines: [home, edge], units, placements }).rebalance(3);
    expect(scheduled(moves)).toEqual([]);
  });
});
