import { archivePartLabel, uploadedFileLabel } from "@flotilla/internal/node";
import { quoteArgument } from "@flotilla/units";
import { UPLOAD_SCRIPTS } from "@flotilla/units/internal";
import { describe, expect, it } from "vitest";
import {
  AS_AUTO_UPDATE,
  pod,
  service,
  startWorld,
  TENANT,
} from "../../../../test/support/deployment-world.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import { admit } from "../accept/admission.js";

const VOLUME = "shop.bind.conf";
const LINKED = `Volume=${VOLUME}:/conf:ro,nocopy`;
const ID = "0".repeat(16);
const CONF = { source: "/srv/conf", shown: "./conf", treatment: "in-place" };
const paths = [{ ...CONF, service: "web", target: "/conf", readOnly: true }];
const web = (lines, more = {}) => service("web", { lines, ...more });

const stored = (shown) => `compose.shop.${uploadedFileLabel(shown)}.1`;
const file = (shown, target) => `[X-Flotilla]\nConfig=${stored(shown)},target=${target}`;
const archive = (shown, target) =>
  [
    `Volume=%C/flotilla-compose/%n/0/content:${target}`,
    "[Service]",
    `ExecStartPre=/bin/sh -c ${quoteArgument(UPLOAD_SCRIPTS.unpack)} %C/flotilla-compose/%n/0 %d/upload-0-0`,
    "[X-Flotilla]",
    `Config=compose.shop.${archivePartLabel(shown, 0)}.1,type=credential,target=upload-0-0`,
  ].join("\n");

async function startLinked() {
  const world = await startWorld();
  await world.writer.create(["shop"]);
  for (const id of [`volume/${VOLUME}`, "network/shop_default", "unit/shop-web"]) {
    await world.put("owner", id, { project: "shop" });
  }
  await world.put("volume", VOLUME, { machine: "m1", machineName: "m1", id: ID });
  await world.put("volumeCopy", `${VOLUME}@${ID}/m1`, { path: CONF.source });
  return world;
}

function expectFirstVersion(world, mounts) {
  const content = world.files()["shop-web@1.service"];
  expect(content).toContain("V=1");
  expect(parseUnit("shop-web@1.service", content).model.container.volumes).toMatchObject(mounts);
  expect(/Config=|ExecStartPre=/.test(content)).toBe(mounts.length === 0);
}

const at = (destination, more) => [{ name: VOLUME, destination, readOnly: true, ...more }];

describe("an earlier upload", () => {
  it.each([
    ["a config file", file("./conf", "/conf"), at("/conf")],
    ["a writable archive", archive("./conf", "/conf"), at("/conf")],
    ["a shared upload", `Volume=${VOLUME}.v${ID}:/conf`, at("/conf")],
    ["one at another target", file("./conf", "/etc/100%%"), at("/etc/100%")],
    ["one that has ended an override", file("./conf/upload", "/conf"), at("/conf")],
    ["one inside the path", file("./conf/a", "/conf/a"), at("/conf/a", { subpath: "a" })],
    ["one of another path", file("./other", "/conf"), []],
  ])("returns only if its path is not in place: %s", async (_, upload, mounts) => {
    const world = await startLinked();
    await world.up([web(upload, { replicas: 2 })]);
    await world.up([web(LINKED, { version: 2, act: "fail", replicas: 2 })], { paths });
    expectFirstVersion(world, mounts);
    expect(new Set(Object.values(world.files())).size).toBe(1);

    await world.deploy({ action: "rollback" });
    expect(world.events).toEqual([]);

    await world.up([web(LINKED, { version: 3 })], { paths });
    await world.deploy({ action: "down" });
    expect((await world.deploy({ action: "rollback", revision: 1 })).phase).toBe("done");
    expectFirstVersion(world, mounts);
  });

  it.each([
    ["in a pod", (lines) => [pod({ side: {}, web: { lines } })]],
    ["that was to join a pod", (lines) => [service("side"), web(lines)]],
  ])("does not return to a service %s", async (_, shape) => {
    const world = await startLinked();
    await world.up(shape(file("./conf", "/conf")));
    const broken = { version: 2, act: "fail" };
    await world.up([pod({ side: broken, web: { lines: LINKED, ...broken } })], { paths });
    expectFirstVersion(world, at("/conf"));
  });

  it("keeps its override in a revert, unless the path of that is gone", async () => {
    const world = await startLinked();
    await world.up([web(file("./conf", "/conf"))]);
    const mounts = [{ ...paths[0], source: "/old/conf", storedAs: stored("./conf") }];
    await world.put("localPaths", "shop/m1", { composeFiles: [], directory: "/old", mounts });
    const fail = () => world.up([web(LINKED, { version: 2, act: "fail" })], { paths });
    await fail();
    expectFirstVersion(world, []);

    world.missingPaths.add("/old/conf");
    await fail();
    expectFirstVersion(world, at("/conf"));
  });

  it("is refused if it only contains the path", async () => {
    const world = await startLinked();
    await world.up([web(archive(".", "/app"))]);
    const inner = { paths: [{ ...paths[0], target: "/app/conf" }] };
    const { plan } = await world.up([web(`Volume=${VOLUME}:/app/conf:ro`)], inner);
    expect(plan.warnings.join()).toContain("web returns to an old upload of ./conf");
    await expect(world.plan({ action: "rollback" })).rejects.toMatchObject({
      diagnostics: ["web: an old upload would replace ./conf, which is in place"],
    });
  });
});

it("refuses a rollback for a missing path only if it changes that service", async () => {
  const world = await startLinked();
  await world.up([web(`${LINKED},subpath=old`), service("db")]);
  world.missingPaths.add("/srv/conf/old");
  const renamed = web(`${LINKED},subpath=new`);
  const { plan } = await world.up([renamed, service("db")]);
  expect(plan.warnings.join()).toMatch(/web cannot be rolled back .*\/srv\/conf\/old/);
  await expect(world.plan({ action: "rollback" })).rejects.toThrow("cannot restore revision 1");

  await world.up([renamed, service("db", { version: 2 })]);
  world.missingPaths.add("/srv/conf/new");
  expect((await world.deploy({ action: "rollback" })).phase).toBe("done");
});

describe("a limited caller", () => {
  const writing = (subpath) => `Volume=${VOLUME}:/w${subpath ? `:subpath=${subpath}` : ""}`;
  const upAsTenant = (world, lines) =>
    world.deploy({ action: "up", services: [web(lines, { version: 9 })] }, { caller: TENANT });
  const mayRun = (world, { unit: name, content }) =>
    world.confinement.review("shop", [{ name, content }]).length === 0;

  it("writes only to the parts of a path that an admin has mounted writable", async () => {
    const world = await startLinked();
    await world.up([web(LINKED), service("db", { lines: writing("data") })]);
    await world.up([web(LINKED, { version: 2 })], { partial: true });
    await world.deploy({ action: "down" });

    const parts = ["", "data", "data/a", "data2", "data/../job"];
    expect(parts.filter((part) => mayRun(world, web(writing(part))))).toEqual(["data", "data/a"]);
    expect(mayRun(world, web(`Mount=type=volume,source=${VOLUME},destination=/w`))).toBe(false);
    expect(mayRun(world, pod({ web: { lines: writing() } }))).toBe(false);
    expect(mayRun(world, pod({ web: {} }, `${writing()}\n`))).toBe(false);
  });

  it("loses that access when an admin adds :ro, but not when it does so itself", async () => {
    const world = await startLinked();
    await world.up([web(writing())]);
    await upAsTenant(world, LINKED);
    await upAsTenant(world, writing());

    await world.up([web(LINKED, { act: "fail" })]);
    await world.up([web(writing(), { act: "fail" })], AS_AUTO_UPDATE);
    expect(() => world.confinement.checkEntry("shop", "shop-web@1.service")).toThrow("not allowed");
    const rollback = world.deploy({ action: "rollback", revision: 1 }, { caller: TENANT });
    await expect(rollback).rejects.toThrow("not allowed");

    const steps = [{ type: "data", job: { targets: [{ name: VOLUME, link: CONF.source }] } }];
    const program = { runs: [], files: {}, tasks: [{ steps }] };
    const restore = admit({ state: { project: "shop" }, program, caller: TENANT }, world);
    await expect(restore).rejects.toThrow("its path is read-only");
  });

  it("keeps the access that it had under an earlier release", async () => {
    const world = await startLinked();
    await world.up([web(writing("data"))]);
    await world.writer.update("shop", ({ writablePaths: _, ...record }) => ({ record }));
    expect(["", "data"].filter((part) => mayRun(world, web(writing(part))))).toEqual(["data"]);
  });
});
