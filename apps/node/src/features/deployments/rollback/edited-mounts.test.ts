import { expect, it } from "vitest";
import { startWorld } from "../../../../test/support/deployment-world.js";
import { folderUnit } from "../../../../test/support/folder-units.js";

const unit = (name: string, version: number, mounted: string) =>
  folderUnit(
    `${name}.service`,
    `[Container]\nImage=localhost/base\nExec=${version}\n[X-Folder]\nMounted=${mounted}`,
  );

it("warns of a rollback to a unit whose files in place were edited since", async () => {
  const world = await startWorld();
  await world.up([unit("migrate", 1, "a"), unit("web", 1, "c")]);
  await world.up([unit("migrate", 1, "b"), unit("web", 2, "c")]);
  const { warnings } = await world.plan({ action: "rollback" });
  expect(warnings).toEqual([expect.stringContaining("migrate.service mounts files in place")]);
});
