import { requireUpdated } from "@flotilla/deploy/internal";
import { expect, it } from "vitest";
import { contextOf } from "../../../test/context.js";
import { down } from "./down.js";
import { kill } from "./kill.js";
import { restart } from "./restart.js";
import { rm } from "./rm.js";
import { rollback } from "./rollback.js";
import { start } from "./start.js";
import { stop } from "./stop.js";

const UPDATED = { name: "new", version: "0.1.0", capabilities: ["data-map"] };
const OUTDATED = [
  { name: "n2", version: "9.0.0", capabilities: ["deployments", "data-layer", "updates"] },
  { name: "n1" },
];

it.for(Object.entries({ start, stop, restart, kill, rm, down, rollback }))(
  "refuses compose %s, and names the machines before 0.5.0",
  async ([, verb]) => {
    const { context } = contextOf({ machines: async () => [UPDATED, ...OUTDATED] });
    const command = { optsWithGlobals: () => ({ projectName: "shop" }) };
    const running = verb({ context, command, environment: {} }, [], { signal: "KILL" });
    await expect(running).rejects.toMatchObject({
      code: "update-conflict",
      message: expect.stringContaining("project shop: n1, n2 still run a release before 0.5.0"),
      hint: expect.stringMatching(/release on n1 and restart.*flotilla update apply$/),
    });
  },
);

it("is not held up by a machine that is down", async () => {
  const api = { machines: async () => [UPDATED], downMachines: async () => OUTDATED };
  await expect(requireUpdated(api, "deploy")).resolves.toBeUndefined();
});
