import { randomUUID } from "node:crypto";
import { resourceId } from "../../src/features/projects/resources.js";
import { shop, startCheckpointWorld } from "../support/checkpoint-world.js";
import { ADMIN } from "../support/deployment-world.js";

const CAPABILITIES = [
  "data-map",
  "checkpoints",
  "freezer",
  "data-layer",
  "volumes",
  "backups",
  "standby-orphans",
];

/** A promise that a test resolves. */
export function gate() {
  let open = () => {};
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { open, opened };
}

/** The checkpoint world with the project `shop`, whose revision 1 has a checkpoint. */
export async function startShop() {
  const world = await startCheckpointWorld();
  for (const [id, { value }] of [...world.view.machines]) {
    await world.put("machine", id, {
      ...value,
      capabilities: [...CAPABILITIES, "project-copies"],
    });
  }
  await world.put("owner", resourceId({ kind: "unit", name: "shop-web@1.service" }), {
    project: "shop",
  });
  await world.up(shop(1));
  world.write("one");
  await world.up(shop(2), { checkpoint: true });
  world.write("two");
  return {
    ...world,
    /** Runs one pass of the deployments' controller, and does not wait for machines. */
    pass: () => world.controller().run(world.leadership()),
    /** Submits `up --from shop` for a new project. */
    async copy(project: string, more = {}, body = {}) {
      const id = randomUUID();
      const own = JSON.stringify(shop(1)).replaceAll("shop", project);
      const services = JSON.parse(own.replace("/srv/notes", `/srv/${project}`));
      const request = { action: "up", services, copy: { from: "shop", ...more } };
      await world.deployer.submit(project, id, { request, ...body }, ADMIN);
      return id;
    },
  };
}
