import { expect, it } from "vitest";
import { contextOf } from "../../test/context.js";
import { withOutcomes } from "../cluster-units/outcome.js";
import { destroy } from "./destroy.js";

it("removes all units before it waits for one", async () => {
  const done: string[] = [];
  const { context, printed } = contextOf({
    units: async () => [],
    destroy: async (name: string) => void done.push(name),
    states: async () => {
      done.push("looked");
      return [];
    },
  });
  await destroy(context, ["web@1", "web@2"], { block: true });
  expect(done).toEqual(["web@1.service", "web@2.service", "looked"]);
  expect(printed).toEqual(["Destroyed web@1.service", "Destroyed web@2.service"]);
});

const NAMES = ["shop-web@1.service", "shop-web@2.service", "shop-web@.service", "own.service"];

/** Destroys three units of a project and another one. The cluster's deployment leaves the template. */
async function destroyAll(capabilities: string[], refusal?: Error) {
  const requests: unknown[] = [];
  const compose = { project: "shop", service: "web" };
  const { context, printed } = contextOf({
    units: async () => NAMES.map((name) => ({ name, ...(name.includes("@") && { compose }) })),
    machines: async () => [{ name: "n1", capabilities: ["deployments", ...capabilities] }],
    destroy: async (name: string) => void requests.push(name),
    deployments: {
      async destroy(project: string, { units }) {
        requests.push({ project, units });
        if (refusal) throw refusal;
        return units.slice(0, 2);
      },
    },
  });
  const run = withOutcomes(context, (own) => destroy(own, NAMES, { block: false }));
  return { error: await run.catch((error) => error), requests: new Set(requests), printed };
}

it("removes a project's units in one deployment, and then those that it has left", async () => {
  const { requests, printed } = await destroyAll(["deployed-revisions"]);
  const together = { project: "shop", units: NAMES.slice(0, 3) };
  expect(requests).toEqual(new Set([together, ...NAMES.slice(2)]));
  expect(printed).toEqual(NAMES.map((name) => `Destroyed ${name}`));
});

it("removes none of a project's units if that deployment is refused, and says so once", async () => {
  const refusal = new Error("refused");
  const { error, requests, printed } = await destroyAll(["deployed-revisions"], refusal);
  expect([error, requests.size, printed]).toEqual([refusal, 2, ["Destroyed own.service"]]);
});

it("removes them singly under a manager of an earlier release", async () => {
  expect((await destroyAll([])).requests).toEqual(new Set(NAMES));
});
