import { readDefinition } from "@flotilla/units/internal";
import { expect, it } from "vitest";
import { service, startWorld } from "../../../../test/support/deployment-world.js";
import { refuseLargeRevision } from "./revision-size.js";

const text = (kibibytes: number): string => "x".repeat(kibibytes * 1024);
const padded = (name: string, kibibytes: number) =>
  service(name, { lines: `# ${text(1)}\n`.repeat(kibibytes) });

it.each([
  ["a file", padded("web", 1025), "shop-web@.service is larger than the limit of 1 MiB"],
  ["a variable", service("web", { lines: `Environment=BIG=${text(128)}` }), "variable BIG of"],
  ["an argument", service("web", { lines: `Exec=echo ${text(128)}` }), "limit of 128 KiB"],
])("refuses %s that no machine could run, and writes no unit", async (_, large, message) => {
  const world = await startWorld();
  await expect(world.up([service("db"), large])).rejects.toThrow(message);
  expect([...world.view.units.keys()]).toEqual([]);
});

it("refuses a project whose revision could not be stored, counting the services that stay", async () => {
  const world = await startWorld();
  await world.up([padded("web", 500)]);
  const before = [...world.view.units.keys()];
  await expect(world.up([padded("db", 500)])).rejects.toThrow("the limit is 960 KiB");
  expect([...world.view.units.keys()]).toEqual(before);
});

it("lets a project that is too large already change, but not grow", () => {
  const deployed = [
    { name: "web.service", definition: readDefinition("web.service", text(1100)), units: {} },
  ];
  const update = (content: string) => () =>
    refuseLargeRevision("shop", deployed, [
      { ...deployed[0], definition: readDefinition("web.service", content) },
    ]);
  expect(update("y".repeat(1100 * 1024))).not.toThrow();
  expect(update(text(1101))).toThrow("would have 1102 KiB");
});
