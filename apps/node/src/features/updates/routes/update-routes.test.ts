import { PassThrough } from "node:stream";
import { expect, it } from "vitest";
import { callAfterDisconnect } from "../../../../test/support/departed-caller.js";
import { updateRoutes } from "./update-routes.js";

it("closes a release if the peer has gone before it was opened", async () => {
  const release = new PassThrough();
  const sending = callAfterDisconnect(
    (router) => updateRoutes(router, {}, { read: () => release }, undefined),
    "GET /flotilla/v1/local/releases/:id",
    { id: "release" },
  );
  await expect(sending).rejects.toMatchObject({ code: "ERR_STREAM_UNABLE_TO_PIPE" });
  expect(release.destroyed).toBe(true);
});
