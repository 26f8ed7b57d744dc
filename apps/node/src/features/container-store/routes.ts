import type { Router } from "../../api/router.js";
import { NodeError } from "../../errors.js";
import { ContainerStores, storesPrefix } from "../../state/units/container-stores.js";
import type { FeatureContext } from "../feature.js";

/** Adds the route that deletes a store's keys. */
export function storeRoutes(router: Router, context: FeatureContext): void {
  router.on("DELETE /flotilla/v1/stores/:name", async ({ response, parameters }) => {
    const name = parameters["name"] ?? "";
    if (!/^[a-z0-9][a-z0-9_.-]*$/.test(name)) {
      throw new NodeError("bad-request", `${JSON.stringify(name)} is not a store name`);
    }
    await removeStoreKeys(name, context);
    response.writeHead(204).end();
  });
}

/** Deletes the keys of a store. Throws NodeError `store-in-use` while a unit has it. */
export async function removeStoreKeys(
  name: string,
  { store, keys, view, models }: FeatureContext,
): Promise<void> {
  await view.refresh();
  const [user] =
    [...new ContainerStores(models).byUnit(view)].find(([, used]) => used === name) ?? [];
  if (user !== undefined) {
    throw new NodeError(
      "store-in-use",
      `cannot delete the keys of store ${name}: ${user} uses it`,
      {
        hint: `destroy that unit first: flotilla destroy ${user}`,
      },
    );
  }
  await store.delete(`${storesPrefix(keys)}${name}/`, { prefix: true });
}
