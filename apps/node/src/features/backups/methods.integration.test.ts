import { expect, it } from "vitest";
import { shop, startCheckpointWorld } from "../../../test/support/checkpoint-world.js";
import { service } from "../../../test/support/deployment-world.js";
import { backupFindings } from "./findings.js";
import { listItems } from "./items.js";
import { SETTINGS } from "./records.js";

it("freezes new data, and older data only once its file says so", async () => {
  const world = await startCheckpointWorld();
  const { view, put } = world;
  const known = { ...world, projects: world };
  const setCapabilities = async (...more: string[]) => {
    for (const [id, { value }] of [...view.machines])
      await put("machine", id, { ...value, capabilities: more });
  };
  const uploads = () => listItems(known).find(({ name }) => name === "shop_uploads").method;
  const offers = () =>
    backupFindings(known, 0)
      .filter(({ code }) => code === "backup-stops-services")
      .map(({ where }) => where);
  await put("backupSettings", SETTINGS, {
    repository: "s3:backups.test/all",
    repositoryId: "",
    credentials: "",
    lineage: "",
    schedule: "daily",
    verifySchedule: "monthly",
    keep: {},
    since: 0,
  });
  await setCapabilities();
  await world.up(shop(1));
  expect([uploads(), offers()]).toEqual(["stop", []]);
  await setCapabilities("freezer");
  expect([uploads(), offers()]).toEqual(["freeze", []]);

  // Without this record, the data is imported.
  await world.remove("declaration", "shop");
  expect(uploads()).toBe("stop");
  expect(offers()).toContain("shop_uploads");

  for (let ticks = 0; ticks < 3; ticks++) await world.tick();
  await world.up(shop(2));
  expect(uploads()).toBe("stop");
  const [db, web] = shop(2);
  const backups = [{ service: "web", target: "/uploads", method: "freeze" }];
  const { plan } = await world.up([db, { ...web, backups }]);
  expect(plan.services.map(({ action }) => action)).toEqual(["none", "none"]);
  for (let ticks = 0; ticks < 3; ticks++) await world.tick();
  expect(uploads()).toBe("freeze");
  expect(offers()).not.toContain("shop_uploads");
});

it("saves a read-only path, or one below /etc, whose mount names the method freeze", async () => {
  const world = await startCheckpointWorld();
  for (const [id, { value }] of [...world.view.machines]) {
    const capabilities = ["freezer"];
    await world.put("machine", id, { ...value, capabilities });
  }
  const lines =
    "Volume=/srv/photos:/photos:ro\nVolume=/etc/keys:/keys\nVolume=/srv/music:/music:ro";
  const backups = [
    { service: "app", target: "/photos", method: "freeze" },
    { service: "app", target: "/keys", method: "freeze", before: "sync" },
  ];
  await world.up([service("app", { lines, backups })]);
  const paths = listItems({ ...world, projects: world }).filter(({ type }) => type === "path");
  expect(paths).toMatchObject([
    { name: "/etc/keys", method: "freeze", before: [{ unit: "shop-app@1.service" }] },
    { name: "/srv/photos", method: "freeze", isReadOnly: true },
  ]);
});
