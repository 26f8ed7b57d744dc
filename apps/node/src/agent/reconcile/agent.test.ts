import { expect, it, vi } from "vitest";
import { UNITS, withAgent } from "../../../test/support/fenced-agent.js";
import { pass } from "../../../test/support/lease-world.js";

it("lets nothing start a fenced unit in the last third of the lease, but any other", () =>
  withAgent(async ({ link, presence, agent }) => {
    const mayStart = () => Object.keys(UNITS).filter((name) => agent.mayStart(name));
    link.isLost = () => true;
    await vi.advanceTimersByTimeAsync(presence.validMs - 1_100);
    expect(mayStart()).toEqual(["db.service", "web.service"]);
    await pass(0.2);
    expect(mayStart()).toEqual(["web.service"]);

    link.isLost = () => false;
    await pass(0.5);
    expect(mayStart()).toEqual(["db.service", "web.service"]);
  }));
