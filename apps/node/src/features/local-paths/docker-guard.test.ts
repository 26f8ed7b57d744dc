import { expect, it } from "vitest";
import { twinsAmong } from "./docker-guard.js";

const moved = [{ name: "shop" }, { name: "wiki", footprint: { names: ["wiki-db"] } }];

it.each([
  [{ name: "shop-db-1", project: "shop" }, ["shop"]],
  [{ name: "wiki-db" }, ["wiki"]],
  [{ name: "blog-db-1", project: "blog" }, []],
  [{ name: "samba" }, []],
])("takes %j for a twin in %j", (container, projects) => {
  expect(twinsAmong([container], moved).map(({ project }) => project)).toEqual(projects);
});
