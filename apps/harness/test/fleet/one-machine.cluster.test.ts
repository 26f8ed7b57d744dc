import { describe, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { Fleet } from "./fleet.js";

const fleet = Fleet.forThisFile({ ttlSeconds: 30 });

describe("fleet's functional suite: one machine", () => {
  it("ScheduleOneWayConflict: the blocked unit starts when the other is destroyed", async () => {
    await fleet.machines(1);
    const first = fleet.unit(
      "conflicts-with-hello.service",
      "[X-Fleet]\nConflicts=hello.service\n",
    );
    await fleet.ok("start", first);
    await fleet.ok("start", "--no-block", fleet.unit("hello.service"));
    expect(await fleet.list("list-unit-files", "unit")).toHaveLength(2);
    expect([...(await fleet.untilActive(1)).keys()]).toEqual(["conflicts-with-hello.service"]);
    await fleet.ok("destroy", "conflicts-with-hello.service");
    await waitFor("the other", async () => {
      return [...(await fleet.active()).keys()].join() === "hello.service";
    });
  });

  it("SystemdUnitFlow: load, start, stop, unload", async () => {
    await fleet.machines(1);
    const path = fleet.file("flow.service", "[Service]\nExecStart=/usr/bin/sleep 3000\n");
    const untilState = (...state: string[]): Promise<unknown> =>
      waitFor(`it to be ${state.join()}`, async () => {
        const [row] = await fleet.list("list-units", "unit,load,active,sub");
        return row?.slice(1).join() === state.join();
      });
    await fleet.ok("load", path);
    await untilState("loaded", "inactive", "dead");
    await fleet.ok("start", "flow.service");
    await untilState("loaded", "active", "running");
    await fleet.ok("stop", "flow.service");
    await untilState("loaded", "inactive", "dead");
    await fleet.ok("unload", "flow.service");
    await waitFor("no units", async () => (await fleet.list("list-units", "unit")).length === 0);
  });
});
