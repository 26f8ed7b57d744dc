import { randomUUID } from "node:crypto";
import { describe, expect, it } from "vitest";
import { shop, startCheckpointWorld } from "../../../../test/support/checkpoint-world.js";
import { ADMIN, service, TENANT } from "../../../../test/support/deployment-world.js";
import { sharingFindings } from "../../data/sharing.js";

const ROLLBACK = { action: "rollback", data: true };

async function start() {
  const world = await startCheckpointWorld();
  await world.up(shop(1));
  return {
    ...world,
    /** Adds a unit outside the project on m1. */
    async neighbour(name: string, mount: string) {
      const content = `[Container]\nImage=localhost/base\nVolume=${mount}\n`;
      await world.put("unit", `${name}.service`, { content, hash: name });
      await world.put("sticky", `${name}.service`, { machine: "m1", machineName: "m1" });
    },
    async targets() {
      const { program } = await world.deployer.submit(
        "shop",
        randomUUID(),
        { request: ROLLBACK },
        ADMIN,
      );
      return program.tasks[0].steps.at(-1).job.targets;
    },
  };
}

describe("a rollback with data", () => {
  it("names the readers inside its data and the writers around it, unless its caller is limited", async () => {
    const world = await start();
    await world.neighbour("inside", "/srv/notes/public:/a:ro");
    await world.neighbour("around", "/srv:/a");
    await world.neighbour("viewer", "/srv:/a:ro");
    const checkpointPolicy = { include: ["/srv/notes"] };
    const { plan } = await world.up(shop(2), { checkpoint: true, checkpointPolicy });
    expect(plan.checkpoint.data.at(-1).writers).toEqual(["web", "around.service"]);
    expect((await world.plan(ROLLBACK)).warnings.map((text) => text.split(" ")[1])).toEqual([
      "inside.service",
      "around.service",
    ]);
    await expect(world.deployer.plan("shop", ROLLBACK, TENANT)).rejects.toThrow(
      "would restart containers outside the project",
    );
  });

  it("spares the data of others, and a part of a volume that opts out", async () => {
    const world = await start();
    await world.neighbour("blog", "/srv/notes/blog:/a");
    const checkpointPolicy = { exclude: ["shop_uploads/cache"] };
    const { plan } = await world.up(shop(2), { checkpoint: true, checkpointPolicy });
    expect(plan.checkpoint.omitted).toEqual([
      { name: "shop_uploads/cache", reason: "it has checkpoint: false" },
      { name: "/srv/notes/blog", reason: expect.stringContaining("blog.service can write to") },
    ]);
    expect((await world.plan(ROLLBACK)).warnings).toEqual([]);
    expect((await world.targets()).map(({ spared }) => spared)).toEqual([
      undefined,
      ["cache"],
      ["/srv/notes/blog"],
    ]);
  });
});

it("refuses a copy's mount of data that others write, unless it is granted or deployed", async () => {
  const world = await start();
  const web = service("web", { lines: "Volume=/srv/notes:/notes:ro" });
  const services = [JSON.parse(JSON.stringify(web).replaceAll("shop", "try"))];
  const request = { action: "up", services, copy: { from: "shop" } };
  const plan = () => world.deployer.plan("try", request, ADMIN);
  await expect(plan()).rejects.toThrow("it mounts /srv/notes, which is not copied");
  await world.writer.create(["try"]);
  await world.writer.changeGrants("try", { grant: { volumes: ["/srv/notes"] } });
  const id = randomUUID();
  await world.deployer.submit("try", id, { request }, ADMIN);
  while (world.deployments.get("try", id).record.phase !== "done") await world.tick();
  expect(sharingFindings(world)).toEqual([]);
  await world.writer.changeGrants("try", { revoke: { volumes: ["/srv/notes"] } });
  await plan();
  expect(sharingFindings(world)).toMatchObject([{ code: "copy-shares-data", key: "/srv/notes" }]);
});
