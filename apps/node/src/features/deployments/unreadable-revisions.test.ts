import { expect, it } from "vitest";
import { service, startWorld } from "../../../test/support/deployment-world.js";
import { digestOf } from "../../../test/support/image-state.js";
import { retainedReferences } from "../../state/data/retained.js";
import { expiredCheckpoints } from "./checkpoints/plan/policy.js";

function sourceOf(text: string) {
  const path = "/srv/shop/compose.yaml";
  const files = [{ path, mode: 0o644, content: btoa(text) }];
  const info = { directory: "/srv/shop", composeFiles: [path], envFiles: [] };
  return { ...info, profiles: [], defaultProfiles: [], files };
}

it("keeps the image and the source of an unreadable revision, until it is too old", async () => {
  const world = await startWorld();
  const { store, keys, view, revisions, sources } = world;
  async function up(version: number, digit: string) {
    world.tags.base = digestOf(digit);
    await world.put("image", world.tags.base, { platforms: [], size: 1 });
    const declared = [{ service: "web", profiles: [] }];
    await world.up([service("web", { version })], { declared, source: sourceOf(`v${version}`) });
  }
  await up(1, "2");
  await up(2, "3");
  const [{ spec }] = await revisions.stored("shop");
  const kept = async () => [
    retainedReferences(view).has(`image:${digestOf("2")}`),
    (await sources.read("shop", spec.source.id)) !== undefined,
  ];
  await store.put(`${keys.privatePrefix}project-revisions/shop/0000000001`, "{");

  await up(3, "3");
  expect((await revisions.read("shop")).unreadable).toEqual([1]);
  expect(await kept()).toEqual([true, true]);

  for (let version = 4; version <= 11; version++) await up(version, "3");
  expect((await revisions.read("shop")).unreadable).toEqual([]);
  expect(await kept()).toEqual([false, false]);
});

it("expires no checkpoint that may be the last good one", () => {
  const worked = { revision: 2, cause: "up", groups: [], services: [] };
  const failed = { revision: 5, cause: "up", groups: [], services: [], outcome: "failed" };
  const checkpoints = [1, 2, 3, 4].map((revision) => ({ revision }));
  expect(expiredCheckpoints(checkpoints, [worked, failed], 1)).toEqual([{ revision: 1 }]);
});
