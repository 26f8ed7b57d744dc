import { expect, it } from "vitest";
import { refuseRemotePaths } from "./guards.js";

function container(mount, placement) {
  const content = `[Container]
Image=localhost/db
Volume=${mount}
[X-Compose]
Project=shop
Service=db
`;
  const unit = { name: "shop-db@1.service", target: placement.scheduledOn };
  return { unit, content, state: placement.runsOn && { machine: placement.runsOn } };
}

function check(containers, volumes = []) {
  const api = { volumes: { list: async () => volumes } };
  return refuseRemotePaths({ api, machine: "here" }, "shop", containers);
}

it.each([
  ["/srv/db:/data", { runsOn: "other" }],
  ["/srv/db:/data:ro", { scheduledOn: "other" }],
])("refuses the mount %s of a container with %j", async (mount, placement) => {
  await expect(check([container(mount, placement)])).rejects.toThrow("/srv/db on another machine");
});

it.each([
  ["/srv/db:/data", { runsOn: "here" }],
  ["/etc/localtime:/etc/localtime:ro", { runsOn: "other" }],
])("accepts the mount %s of a container with %j", async (mount, placement) => {
  await expect(check([container(mount, placement)])).resolves.toBeUndefined();
});

it("refuses a local path that is in place on another machine", async () => {
  const volume = { name: "shop.bind.db", state: "ready", machine: "other", path: "/srv/shop/db" };
  await expect(check([], [volume])).rejects.toThrow("/srv/shop/db on another machine");

  const harmless = [
    { ...volume, machine: "here" },
    { ...volume, name: "blog.bind.db" },
  ];
  await expect(check([], harmless)).resolves.toBeUndefined();
});
