import { createClient } from "@flotilla/client";
import { expect, it, vi } from "vitest";
import { serve } from "../../../test/support/serve.js";
import { Router } from "../../api/router.js";
import { gitRoutes } from "./routes.js";

it("refuses to follow while a manager runs 0.7.0, and not for a worker that does", async () => {
  const old = { name: "n2", capabilities: ["deployments"] };
  const view = { refresh: async () => undefined, machines: new Map([["2", { value: old }]]) };
  const update = vi.fn(async () => ({}));
  const router = new Router();
  gitRoutes(router, { view, follows: { update } });
  const { git } = createClient({ endpoints: [(await serve(router)).url] });
  const follow = () => git.follow("shop", { url: "https://127.0.0.1:1/shop.git" });

  await expect(follow()).rejects.toMatchObject({
    code: "update-conflict",
    message: expect.stringContaining("n2 runs an earlier release"),
  });
  expect(update).not.toHaveBeenCalled();

  old.capabilities = [];
  await follow();
  expect(update).toHaveBeenCalledOnce();
});
