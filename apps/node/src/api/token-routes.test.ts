import { createClient } from "@flotilla/client";
import { startStore } from "@flotilla/kv";
import { expect, it, onTestFinished } from "vitest";
import { serve } from "../../test/support/serve.js";
import { registryKeys } from "../state/keys.js";
import { encodeRecord } from "../state/records.js";
import { ClusterView } from "../state/view/cluster-view.js";
import { Registry } from "../state/writes/registry.js";
import { Router } from "./router.js";
import { tokenRoutes } from "./token-routes.js";

it("lists valid tokens and deletes expired ones when creating a token", async () => {
  const keys = registryKeys("/flotilla/");
  const store = await startStore();
  onTestFinished(() => store.stop());
  for (const [id, expiresAt] of Object.entries({ old: 1, new: Date.now() + 3_600_000 })) {
    const record = { name: id, role: "read", hash: "", createdAt: 0, expiresAt } as const;
    await store.local.put(keys.token(id), encodeRecord("token", record));
  }
  const view = new ClusterView({ store: store.local, keys });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  await expect.poll(() => view.tokens.size).toBe(2);
  const router = new Router();
  tokenRoutes(router, { view, registry: new Registry({ store: store.local, keys, view }) });
  const api = await serve(router);
  const client = createClient({ endpoints: [api.url] });
  expect(await client.tokens()).toMatchObject([{ name: "new" }]);
  const { id } = await client.createToken({ name: "ci", role: "deploy" });
  expect([...view.tokens.keys()].sort()).toEqual([id, "new"].sort());
});
