import { splitPins } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { IMAGE, pod, service, startWorld, TENANT } from "../../../test/support/deployment-world.js";
import { newRollback } from "../../state/rollouts/rollback.js";
import { revisionsOf } from "../../state/rollouts/rollout-history.js";
import { unitHash } from "../../state/units/unit-hash.js";
import { resolveUnit } from "../../state/units/unit-resolver.js";
import { clusterEffects } from "./controller/effects.js";

const TEMPLATE = "shop-web@.service";
const ROUTE = "Ingress=shop.test 80";
const options = (lines) => ({ lines: `Volume=shop_data:/data\n[X-Flotilla]\n${lines}` });
const web = (lines = "", more = {}) => service("web", { ...options(lines), ...more });
const hashes = ({ view }) => [...view.units].map(([name, { value }]) => [name, value.hash]);
const rowOf = async (world, wanted) =>
  (await world.plan({ action: "up", services: [wanted] })).services[0];

const SHAPES = {
  replicas: (lines) => web(lines, { replicas: 2 }),
  "a finished job": (lines) => web(lines, { job: true }),
  "a pod": (lines) => pod({ side: {}, web: options(lines) }),
};
const SETTINGS = [
  ROUTE,
  `${ROUTE}\nIngress=www.test redirect=http://shop.test`,
  `${ROUTE} cert=chain key=private`,
  "VolumePolicy=shop_data backup=stop",
  "[X-Compose]\nAutoUpdate=notify daily",
];

it.each(Object.keys(SHAPES))("changes how %s is managed, and runs nothing again", async (shape) => {
  const world = await startWorld();
  const follower = service("worker", { restartsAfter: ["web"] });
  const up = (lines) => world.up([SHAPES[shape](lines), follower]);
  await up("");
  const original = { files: world.files(), hashes: hashes(world) };

  for (const lines of SETTINGS) {
    const { phase, plan } = await up(lines);
    expect([phase, world.events, plan.containers]).toEqual(["done", [], []]);
    expect(plan.services[0]).toMatchObject({ action: "update", inPlace: true, replace: [] });
    expect(world.files()["shop-web@1.service"]).toContain(lines);
    expect(hashes(world)).toEqual(original.hashes);
    expect((await rowOf(world, SHAPES[shape](lines))).action).toBe("none");
    await world.changeLeader();
  }

  expect((await world.deploy({ action: "rollback" })).phase).toBe("done");
  expect(world.files()["shop-web@1.service"]).toContain(SETTINGS.at(-2));
  expect(world.events).toEqual([]);

  await up("");
  expect([world.files(), world.events]).toEqual([original.files, []]);
});

it("scales together with a change in place, and after it", async () => {
  const world = await startWorld();
  await world.up([web()]);
  for (const replicas of [2, 3]) {
    await world.up([web(ROUTE, { replicas })]);
    expect(world.events).toEqual([`start web@${replicas} v1`, `up web@${replicas} v1`]);
    expect(new Set(Object.values(world.files())).size).toBe(1);
  }
});

it("returns to the present routes if a later update fails", async () => {
  const world = await startWorld();
  await world.up([web()]);
  await world.up([web(ROUTE)]);
  const files = world.files();
  expect((await world.up([web(ROUTE, { version: 2, act: "fail" })])).phase).toBe("failed");
  expect(world.files()).toEqual(files);
});

it("recreates a container that changes along with its routes", async () => {
  const world = await startWorld();
  await world.up([web()]);
  const recreated = { replace: ["shop-web@1.service"] };
  expect(await rowOf(world, web(ROUTE, { version: 2 }))).toMatchObject(recreated);
  expect(await rowOf(world, web(ROUTE, { recreate: "always" }))).toMatchObject(recreated);
  world.tags.base = IMAGE.replaceAll("1", "2");
  expect(await rowOf(world, web(ROUTE))).toMatchObject(recreated);
});

it("recreates a container only for its volume's first snapshots", async () => {
  const world = await startWorld();
  const policy = (words) => web(`VolumePolicy=shop_data ${words}`);
  await world.up([web()]);
  const { plan } = await world.up([policy("snapshots=yes")]);
  expect(plan.services[0].recreateReason).toBe("volume shop_data moves to btrfs");

  for (const wanted of [policy("standby=yes"), policy("max-loss=30s"), web()]) {
    expect([(await world.up([wanted])).phase, world.events]).toEqual(["done", []]);
  }
});

it("never takes an unconfined container for a confined one", async () => {
  const world = await startWorld();
  await world.up([web()]);
  await world.put("owner", "unit/shop-web", { project: "shop" });
  const { services } = await world.plan({ action: "up", services: [web(ROUTE)] }, TENANT);
  expect(services[0].recreateReason).toBe("an unlimited credential has deployed it");
});

it("fails if a replica gets another file after the plan", async () => {
  const world = await startWorld();
  await world.up([web()]);
  const { id } = await world.submit({ action: "up", services: [web(ROUTE)] });
  const { content } = web("", { version: 2 });
  await world.put("unit", "shop-web@1.service", { content, hash: unitHash(content) });
  expect((await world.finish(id)).failure).toMatchObject({ code: "superseded" });
  expect(world.files()["shop-web@1.service"]).toBe(content);
});

it("lets no other file that is submitted directly have the inherited hash", async () => {
  const world = await startWorld();
  await world.up([web()]);
  await world.up([web(ROUTE)]);
  const { content: earlier, hash } = world.view.units.get(TEMPLATE).value;
  await world.up([web("Ingress=other.test 80")]);
  const present = world.files()[TEMPLATE];
  const submit = (content) => resolveUnit(world.resolvers, TEMPLATE, content);

  expect(await submit(splitPins(present).source)).toBe(present);
  for (const content of [web().content, earlier, present.replace("V=1", "V=2")]) {
    expect(unitHash(await submit(content))).not.toBe(hash);
  }
});

it.each(["serve", "fail"])(
  "keeps a change in the unit's history after an update to %s",
  async (act) => {
    const world = await startWorld();
    await world.up([web()]);
    await world.up([web("", { version: 2, act })]);
    await world.up([web(ROUTE, { version: act === "fail" ? 1 : 2 })]);
    const file = world.files()[TEMPLATE];
    const history = () =>
      revisionsOf(TEMPLATE, world.view.rollouts.get(TEMPLATE).value).map(({ content }) => content);
    expect(history()).toContain(file);

    await world.up([web(ROUTE, { version: 3 })]);
    expect(history()).toContain(file);
  },
);

it("is undone by the unit's rollback, which keeps the update before it", async () => {
  const world = await startWorld();
  const rollout = () => world.view.rollouts.get(TEMPLATE).value;
  await world.up([web()]);
  await world.up([web("", { version: 2 })]);
  await world.up([web(ROUTE, { version: 2 })]);
  expect(revisionsOf(TEMPLATE, rollout()).map(({ revision }) => revision)).toEqual([1, 2, 3]);

  await world.put("rollout", TEMPLATE, newRollback(TEMPLATE, rollout(), world.view));
  while (rollout().phase === "reverting") await world.tick();
  expect((await rowOf(world, web("", { version: 2 }))).action).toBe("none");
});

const problem = (code) => ({ code, message: "it is broken", hint: "" });
const PROTECTED = `${ROUTE} allow=10.0.0.0/8`;

it.each([
  [PROTECTED, { routes: "earlier" }, "failed"],
  [`${ROUTE} basic-auth=users`, { routes: "earlier" }, "failed"],
  [PROTECTED, { routes: "earlier", problem: problem("ingress-config-failed") }, "failed"],
  [PROTECTED, { routes: "", problem: problem("ingress-port-taken") }, "done"],
  ["Ingress=other.test 80", { routes: "earlier" }, "done"],
])(
  "ends a change to %s with the proxy %j as %s, also if repeated",
  async (route, proxy, expected) => {
    const world = await startWorld();
    const { areRoutesLoading, outdatedProxies } = clusterEffects(world, world);
    Object.assign(world.effects, { areRoutesLoading, outdatedProxies });
    await world.up([web(ROUTE)]);
    await world.put("ingressProxy", "m1", { http: ":80", https: ":443", ...proxy });

    for (let attempt = 0; attempt < 2; attempt++) {
      expect((await world.up([web(route)])).phase).toBe(expected);
      const { settled } = await world.plan({ action: "up", services: [web(route)] });
      expect(settled).toBe(expected === "done");
    }

    await world.remove("ingressProxy", "m1");
    expect([(await world.up([web(route)])).phase, world.events]).toEqual(["done", []]);
  },
);
