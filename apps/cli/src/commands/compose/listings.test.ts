import { expect, it } from "vitest";
import { ls } from "./listings.js";

it("names a followed project's file by its place in Git, not by its temporary checkout", async () => {
  const unitOf = (project: string) => ({
    name: `${project}-web@1.service`,
    desired: "launched",
    compose: { project, service: "web" },
  });
  const api = {
    units: async () => [unitOf("blog"), unitOf("shop")],
    states: async () => [],
    projects: {
      list: async () => [
        { name: "blog", source: { composeFiles: ["/git/blog/compose.yaml"] } },
        { name: "shop", source: { composeFiles: ["/git/shop/deploy/compose.yaml"] } },
      ],
    },
    git: { list: async () => [{ project: "shop", url: "https://git.test/shop", branch: "main" }] },
  };
  let printed = "";
  const output = { write: async (text: string) => (printed += text) };
  await ls({ context: { api, output } }, [], { all: true, format: "json" });
  expect(JSON.parse(printed).map(({ ConfigFiles }) => ConfigFiles)).toEqual([
    "/git/blog/compose.yaml",
    "https://git.test/shop#main:deploy/compose.yaml",
  ]);
});
