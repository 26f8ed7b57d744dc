import { expect, it } from "vitest";
import { service, startWorld } from "../../../test/support/deployment-world.js";
import { leftOverrideFindings } from "./old-uploads.js";

it.each([
  ["m1", []],
  ["m2", [{ code: "old-upload-mounted", where: "shop-web@1.service", key: "/srv/users" }]],
])("checks a container on m1 whose override is on %s", async (home, findings) => {
  const world = await startWorld();
  const storedAs = "compose.shop.file.users.1";
  await world.up([service("web", { lines: `[X-Flotilla]\nConfig=${storedAs},target=/users` })]);
  const mounts = [
    { service: "web", source: "/srv/users", target: "/users", readOnly: true, storedAs },
  ];
  await world.put("localPaths", `shop/${home}`, { composeFiles: [], directory: "/srv", mounts });
  expect(leftOverrideFindings(world)).toMatchObject(findings);
});
