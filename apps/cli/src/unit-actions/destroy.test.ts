import { expect, it } from "vitest";
import { contextOf } from "../../test/context.js";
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
