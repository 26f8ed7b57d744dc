import { expect, it } from "vitest";
import { contextOf } from "../../test/context.js";
import { container, folderWith } from "../../test/folder.js";
import { folderDataInDocker } from "./docker-volumes.js";
import { prepareFolder } from "./plan/prepare.js";

it("finds the new volumes of a folder that Docker has on any machine", async () => {
  const inDocker = { m1: [], m2: ["rows", "moved", "unrelated"] };
  const { context } = contextOf({
    machines: async () =>
      ["m1", "m2"].map((id) => ({ id, name: `host-${id}`, capabilities: ["docker-volumes"] })),
    units: async () => [],
    findUnit: async () => undefined,
    projects: { list: async () => [] },
    secrets: { list: async () => [] },
    volumes: {
      list: async () => [{ name: "moved", state: "ready", units: [] }],
      inDocker: async ({ machine, names }) =>
        names.filter((one) => inDocker[machine].includes(one)),
    },
  });
  const mounts = ["rows", "moved", "fresh"].map((name) => `Volume=${name}:/${name}`);
  const directory = folderWith({ "db.container": container(mounts.join("\n")) });

  const prepared = await prepareFolder(context, directory);
  expect(await folderDataInDocker(context.api, directory, prepared)).toMatchObject([
    {
      name: "data-in-docker:rows",
      class: "loses-data",
      hint: expect.stringContaining("flotilla volume restore --machine host-m2 rows -"),
    },
  ]);
});
