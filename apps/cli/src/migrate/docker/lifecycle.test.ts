import { mkdirSync } from "node:fs";
import { expect, it } from "vitest";
import { dockerContainer } from "../../../test/docker-container.js";
import { folderWith } from "../../../test/folder.js";
import { Journal } from "../journal/journal.js";
import { savedContainer } from "../journal/records.js";
import { retire, revive } from "./lifecycle.js";

/** Three containers of a Docker that keeps only their policies and whether they run. */
async function createEngine() {
  const directory = folderWith({});
  const policy = (Name) => ({ HostConfig: { RestartPolicy: { Name } } });
  const containers = [
    dockerContainer("shop/db", policy("always")),
    dockerContainer("shop/web", {
      ...policy("unless-stopped"),
      compose: { depends_on: "db:service_healthy:false,job" },
    }),
    dockerContainer("shop/job", { State: { Running: false } }),
  ];
  for (const { Id } of containers) mkdirSync(`${directory}/containers/${Id}`, { recursive: true });
  const container = (id) => containers.find(({ Id }) => Id === id);
  const calls = [];

  /** Returns the session of a new command, which loses Docker after so many calls. */
  async function open(limit = Number.POSITIVE_INFINITY) {
    async function call(_method, path, options) {
      if (calls.length >= limit) throw new Error("interrupted");
      const [, , id, verb] = path.split("/");
      calls.push(`${verb} ${id}`);
      if (verb === "update") Object.assign(container(id).HostConfig, options.body);
      else container(id).State.Running = verb === "start";
    }
    return {
      docker: { call, container },
      progress: () => undefined,
      info: { DockerRootDir: directory },
      journal: await Journal.read(directory),
    };
  }
  return { containers, calls, open };
}

it.each([0, 1, 2, 3, 4])(
  "restores containers whose stop was interrupted after %i calls",
  async (limit) => {
    const { containers, open } = await createEngine();
    const before = structuredClone(containers);

    await expect(retire(await open(limit), containers)).rejects.toThrow("interrupted");
    await retire(await open(), containers);
    const retired = { State: { Running: false }, HostConfig: { RestartPolicy: { Name: "no" } } };
    expect(containers).toMatchObject([retired, retired, retired]);

    await revive(await open(), before.map(savedContainer));
    expect(containers).toEqual(before);
  },
);

it("stops dependants first, and starts them last", async () => {
  const { containers, calls, open } = await createEngine();
  const saved = containers.map(savedContainer).reverse();
  await retire(await open(), containers);
  await revive(await open(), saved);

  const order = calls.filter((call) => !call.startsWith("update"));
  expect(order).toEqual([
    "stop shop-web",
    "stop shop-db",
    "stop shop-job",
    "start shop-db",
    "start shop-web",
  ]);
});
