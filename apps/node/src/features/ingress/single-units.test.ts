import { createClient } from "@flotilla/client";
import { expect, it } from "vitest";
import { startWorld } from "../../../test/support/deployment-world.js";
import { serve } from "../../../test/support/serve.js";
import { rolloutRoutes } from "../../api/rollout-routes.js";
import { Router } from "../../api/router.js";
import { UnitReader } from "../../api/unit-info.js";
import { unitRoutes } from "../../api/unit-routes.js";
import { Registry } from "../../state/writes/registry.js";
import { ClusterRoutes } from "./cluster-routes.js";
import { ingressResolver } from "./resolver.js";

const NAME = "admin.service";
const file = (rule: string) => `[Service]\nExecStart=/bin/true\n[X-Flotilla]\nIngress=${rule}\n`;
const OPEN = file("a.test/admin 80");

it.each([
  [
    "a new file",
    (api, more) => api.put(NAME, { content: OPEN, desired: "inactive", replace: true, ...more }),
  ],
  ["a rollout", (api, more) => api.putRollout(NAME, { content: OPEN, ...more })],
  ["its removal", (api, more) => api.destroy(NAME, more)],
])("opens a unit's protected path through %s only if that is accepted", async (_, change) => {
  const world = await startWorld();
  const { view, models } = world;
  const registry = new Registry(world);
  const guarded = file("a.test/admin 80 allow=::1");
  await registry.putUnit("site.service", file("a.test 80"), "inactive", { replace: false });
  await registry.putUnit(NAME, guarded, "inactive", { replace: false });

  const router = new Router();
  const resolvers = [ingressResolver(view, new ClusterRoutes(view, models))];
  const reader = new UnitReader(view, models, { reason: () => undefined });
  unitRoutes(router, { view, models, registry, resolvers, reader });
  rolloutRoutes(router, { view, registry, resolvers, reader });
  const api = createClient({ endpoints: [(await serve(router)).url] });

  const name = "unprotected-route:a.test/admin";
  await expect(change(api, {})).rejects.toMatchObject({ consequences: [{ name }] });
  expect([world.files()[NAME], view.rollouts.size]).toEqual([guarded, 0]);
  await change(api, { accept: ["other", name] });
  expect([world.files()[NAME], view.rollouts.size]).not.toEqual([guarded, 0]);
});
