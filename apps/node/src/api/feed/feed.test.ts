import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { withPins } from "@flotilla/client/internal";
import { waitFor } from "@flotilla/test-support";
import { withPodContainers } from "@flotilla/units/internal";
import { describe, expect, it, onTestFinished } from "vitest";
import { activeOn, feedWorld, keys, unitRecords } from "../../../test/support/feed-world.js";
import { FEATURE_KINDS } from "../../daemon/features.js";
import { Catalog } from "../../features/images/catalog.js";
import { Containers } from "../../features/images/containers.js";
import { idOf } from "../../features/images/layer-ids.js";
import { LocalImages } from "../../features/images/local-images.js";
import { PROXY_TOPIC } from "../../features/ingress/followers.js";
import { registryKeys } from "../../state/keys.js";
import { overriding } from "../../store/observed-store.js";

const SERVICE = "[Service]\nExecStart=/bin/true\n";
const container = (lines = "") => `[Container]\nImage=localhost/app\n${lines}`;
const attachment = (network: string) => ({
  address: "10.0.0.2",
  names: [],
  links: [],
  ports: [],
  healthy: true,
  networks: [{ name: network, aliases: [], internal: false }],
});
const keysOf = (view) => [...view.keys()].sort();

async function oneWorker(writes = {}) {
  const world = await feedWorld();
  await world.write(writes);
  const manager = await world.addManager();
  const { view, feed } = await world.addWorker("w");
  const change = async (more) => view.reaches(await world.write(more));
  return { ...world, manager, view, feed, change };
}

describe("a worker's view", () => {
  it("has a unit from its placement until the machine reports it gone", async () => {
    const { view, change } = await oneWorker({
      ...unitRecords("a.service", SERVICE, "other"),
      ...activeOn("a.service", "other"),
      "pools/damaged": "{",
    });
    expect(view.isPartial).toBe(true);
    expect(keysOf(view)).toEqual([]);
    await change({ "schedule/a.service": { machine: "w", reason: "" } });
    expect(keysOf(view)).toEqual(["desired/a.service", "schedule/a.service", "units/a.service"]);
    await change(activeOn("a.service", "w"));
    await change({ "schedule/a.service": null });
    expect(keysOf(view)).toEqual(["desired/a.service", "states/a.service/w", "units/a.service"]);
    await change({ "states/a.service/w": null });
    expect(keysOf(view)).toEqual([]);
  });

  it("has global units without their states elsewhere, and unreadable records", async () => {
    const { view } = await oneWorker({
      ...unitRecords("g.service", `${SERVICE}[X-Fleet]\nGlobal=true\n`),
      ...activeOn("g.service", "other"),
      "desired/new.service": { format: 2 },
    });
    expect(keysOf(view)).toEqual(["desired/g.service", "desired/new.service", "units/g.service"]);
    expect(view.unreadableRecords()).toMatchObject([{ key: "desired/new.service" }]);
  });

  it("has the dependencies of its units, but not theirs", async () => {
    const needs = (unit) => `[Unit]\nRequires=${unit}\n${SERVICE}`;
    const waits = "[X-Flotilla]\nWaitFor=db@.service healthy\n";
    const { view, change } = await oneWorker({
      ...unitRecords("a@1.service", needs("b@%i.service") + waits, "w"),
      ...unitRecords("b@1.service", needs("c.service"), "other"),
      ...unitRecords("b@2.service", SERVICE, "other"),
      ...unitRecords("c.service", SERVICE, "other"),
      ...activeOn("b@1.service", "other"),
    });
    await change({ ...unitRecords("db@7.service", SERVICE), ...activeOn("db@7.service", "other") });
    expect([...view.units.keys()].sort()).toEqual(["a@1.service", "b@1.service", "db@7.service"]);
    expect([...view.states.keys()].sort()).toEqual(["b@1.service", "db@7.service"]);
  });

  it("has the pod of a container that it waits for, even before the container exists", async () => {
    const waits = `${SERVICE}[X-Flotilla]\nWaitFor=db@.service healthy\n`;
    const podWith = (name: string) =>
      withPodContainers("[Pod]\n", [
        { file: `${name}@.container`, content: container(`Pod=${name}@.pod\n`) },
      ]);
    const { view, change } = await oneWorker(unitRecords("a.service", waits, "w"));
    await change({
      ...unitRecords("db-pod@1.service", podWith("db"), "other"),
      ...unitRecords("cache-pod@1.service", podWith("cache"), "other"),
    });
    expect([...view.units.keys()].sort()).toEqual(["a.service", "db-pod@1.service"]);
    expect([...view.desired.keys()].sort()).toEqual(["a.service", "db-pod@1.service"]);
  });

  it("has what the units that it waits for wait for", async () => {
    const waitsFor = (name: string) => `[X-Flotilla]\nWaitFor=${name}@.service started\n`;
    const job = `${SERVICE}Type=oneshot\n`;
    const { view } = await oneWorker({
      ...unitRecords("a.service", SERVICE + waitsFor("seed"), "w"),
      ...unitRecords("seed@1.service", job + waitsFor("migrate")),
      ...unitRecords("migrate@1.service", job + waitsFor("db")),
      ...unitRecords("db@1.service", SERVICE + waitsFor("log"), "other"),
      ...unitRecords("log@1.service", SERVICE, "other"),
      ...activeOn("db@1.service", "other"),
      ...activeOn("log@1.service", "other"),
    });
    expect([...view.states.keys()]).toEqual(["db@1.service", "log@1.service"]);
  });

  it("gets a network together with the placement of a container in it", async () => {
    const { view, change } = await oneWorker({
      ...unitRecords("a.service", container("Network=front\n")),
      "attachments/b.service/other": attachment("front"),
      "attachments/c.service/other": attachment("back"),
      "service-addresses/front/b": { address: "10.0.1.1" },
      "service-addresses/back/c": { address: "10.0.1.2" },
    });
    const seen: string[][] = [];
    view.onChange(() => void (view.schedule.size > 0 && seen.push(keysOf(view))));
    await change({ "schedule/a.service": { machine: "w", reason: "" } });
    expect(seen[0]?.filter((key) => !key.endsWith("/a.service"))).toEqual([
      "attachments/b.service/other",
      "service-addresses/front/b",
    ]);
  });

  it("has routes and their backends only if the machine serves them", async () => {
    const routed = container("[X-Flotilla]\nIngress=app.example.test 80\n");
    const { view } = await oneWorker({
      ...unitRecords("web.service", routed, "other"),
      ...activeOn("web.service", "other"),
      "attachments/web.service/other": attachment("front"),
    });
    expect(keysOf(view)).toEqual([]);
    expect(view.include("ingress", [PROXY_TOPIC])).toBe(false);
    await view.refresh();
    expect(view.include("ingress", [PROXY_TOPIC])).toBe(true);
    expect(keysOf(view)).toHaveLength(5);
  });

  it("has the stopped users of its volumes, and all users while it is a standby", async () => {
    const home = { machineName: "", id: "0".repeat(16) };
    const { view, change } = await oneWorker({
      ...unitRecords("a.service", container("Volume=here:/data\n")),
      ...unitRecords("b.service", container("Volume=there:/data\n"), "other"),
      "volumes/here": { ...home, machine: "w" },
    });
    expect([...view.units.keys()]).toEqual(["a.service"]);
    const standby = { machine: "w", maxLossMs: 1 };
    await change({ "volumes/there": { ...home, machine: "other", standby } });
    expect([...view.units.keys()]).toEqual(["a.service", "b.service"]);
  });

  it("equals a new listing after any changes", async () => {
    const { view, write, addWorker } = await oneWorker();
    let seed = 7;
    const pick = <T>(items: T[]): T => {
      seed = (seed * 48_271) % 2_147_483_647;
      return items[seed % items.length]!;
    };
    const unit = () => pick(["a.service", "b@1.service", "b@2.service", "c.service", "d.service"]);
    const machine = () => pick(["w", "x", "y"]);
    const file = () =>
      pick([SERVICE, `[Unit]\nAfter=${unit()}\n${SERVICE}`, container("Network=front\n")]);
    const changes = [
      () => unitRecords(unit(), file(), machine()),
      () => activeOn(unit(), machine()),
      () => ({ [`attachments/${unit()}/${machine()}`]: attachment(pick(["front", "back"])) }),
      () => ({ [`${pick(["units", "desired", "schedule"])}/${unit()}`]: pick([null, null, "{"]) }),
      () => ({ [`${pick(["states", "attachments"])}/${unit()}/w`]: null }),
    ];
    for (let round = 0; round < 12; round++) {
      await Promise.all(Array.from({ length: 12 }, () => write(pick(changes)())));
      await view.refresh();
      await using listed = (await addWorker("w")).view;
      expect([view.records, view.states, new Set(view.unreadableRecords())]).toEqual([
        listed.records,
        listed.states,
        new Set(listed.unreadableRecords()),
      ]);
    }
  });
});

it("sends an uninvolved worker the same bytes for a change in a small and a large cluster", async () => {
  const { feed, view, write, change } = await oneWorker({
    engine: "leader",
    ...unitRecords("own.service", container("Network=own\n"), "w"),
  });
  const started = (name, machine) => ({
    engine: "leader",
    ...unitRecords(name, container("Network=front\n"), machine),
    ...activeOn(name, machine),
    [`attachments/${name}/${machine}`]: attachment("front"),
  });
  async function bytesFor(writes) {
    const before = feed.received;
    await change(writes);
    // The last line answers the question for the revision.
    return feed.received - before - `{"revision":${view.revision},"included":0}\n`.length;
  }
  const small = await bytesFor(started("first.service", "m0"));
  const many = Array.from({ length: 100 }, (_, i) => started(`app@${i}.service`, `m${i}`));
  await view.reaches(await write(Object.assign({}, ...many)));
  const large = await bytesFor(started("last.service", "m0"));
  // The question may have been asked, and answered, more than once.
  expect(Math.max(small, large)).toBeLessThan(150);
  expect(view.units.size).toBe(1);
  expect(await bytesFor(started("own@2.service", "w"))).toBeGreaterThan(10_000);
});

describe("a worker deletes", () => {
  it("no image that a unit of another machine uses", async () => {
    const [used, unused] = ["a", "b"].map((digit) => `sha256:${digit.repeat(64)}`);
    const { view, store } = await oneWorker({
      ...unitRecords("a.service", withPins(container(), { "image:localhost/app": used }), "other"),
      [`image-copies/${used}/w`]: {},
      [`image-copies/${unused}/w`]: {},
    });
    const local = new LocalImages({ view, store, keys, catalog: new Catalog(view, "w") });
    expect(local.obsolete()).toEqual([]);
    await view.refresh();
    expect(local.obsolete()).toEqual([unused]);
  });

  it("no layer of a Compose container that has no machine", async () => {
    const compose = container("[X-Compose]\nProject=p\nService=s\n");
    const { view } = await oneWorker({
      ...unitRecords("waits.service", compose),
      ...unitRecords("moved.service", compose, "other"),
    });
    const directory = mkdtempSync(join(tmpdir(), "flotilla-layers-"));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    for (const name of ["waits", "moved"]) mkdirSync(join(directory, idOf(`${name}.service`)));
    const discarded: string[] = [];
    const service = { run: async (_, { containers }) => discarded.push(...containers) };
    const containers = new Containers({ view, machineId: "w", directory, service });
    await containers.sweep(() => []);
    await view.refresh();
    await containers.sweep(() => []);
    expect(discarded).toEqual([idOf("moved.service")]);
  });
});

describe("a worker turns", () => {
  const own = (name) => unitRecords(name, SERVICE, "w");

  it.each(["exits", "loses the store"])("to another manager if its own %s", async (fault) => {
    const { write, addManager, addWorker } = await feedWorld();
    const [first, second] = [await addManager(), await addManager()];
    await write(own("a.service"));
    const { view, feed } = await addWorker("w", { ttlMs: 1_000 });
    await view.refresh();
    const sizes = new Set();
    view.onChange(() => sizes.add(view.units.size));
    if (fault === "exits") await first.api[Symbol.asyncDispose]();
    else first.state.hasStore = false;
    await waitFor("the second manager", () => feed.manager === second.id);
    await view.reaches(await write(own("b.service")));
    expect([...sizes]).toEqual([1, 2]);
  });

  it("to another manager if its own hangs", async () => {
    const { managers, addManager, addWorker } = await feedWorld();
    const hung = createServer((_, response) => response.flushHeaders()).listen(0, "127.0.0.1");
    onTestFinished(() => void hung.close());
    await once(hung, "listening");
    managers.push({ id: "hung", url: `http://127.0.0.1:${hung.address().port}` });
    const { id } = await addManager();
    const { feed } = await addWorker("w", { ttlMs: 500 });
    await waitFor("the other manager", () => feed.manager === id);
  });

  it("to another manager with only the changes that it has missed", async () => {
    const { write, addManager, addWorker } = await feedWorld();
    const [first, second] = [await addManager(), await addManager()];
    const large = `${SERVICE}#${"x".repeat(10_000)}\n`;
    await write({ ...unitRecords("large.service", large, "w"), ...own("gone.service") });
    await write({ ...own("changed.service"), ...unitRecords("moved.service", SERVICE, "other") });
    const { view, feed } = await addWorker("w", { ttlMs: 2_000 });
    await view.refresh();
    const { received } = feed;

    second.state.hasStore = false;
    await first.api[Symbol.asyncDispose]();
    await waitFor("the feed to end", () => !view.connected);
    const revision = await write({
      "schedule/gone.service": null,
      "schedule/moved.service": { machine: "w", reason: "" },
      "desired/changed.service": { state: "loaded" },
    });
    second.state.hasStore = true;
    await view.reaches(revision);

    const listed = (await addWorker("w")).view;
    expect([...view.units.keys()].sort()).toEqual([
      "changed.service",
      "large.service",
      "moved.service",
    ]);
    expect(view.records).toEqual(listed.records);
    expect(feed.received - received).toBeLessThan(large.length);
    expect(view.watches).toBe(1);
  });

  it("to the store while the managers are too old, and back afterwards", async () => {
    const { write, addManager, addWorker } = await feedWorld();
    await write({ ...own("a.service"), ...unitRecords("b.service", SERVICE, "other") });
    const manager = await addManager({ isOld: true });
    const { view } = await addWorker("w", { ttlMs: 100 });
    expect([view.isPartial, view.units.size]).toEqual([false, 2]);
    expect(view.include("test", ["any"])).toBe(true);
    manager.upgrade();
    await waitFor("the feed", () => view.isPartial);
    expect([...view.units.keys()]).toEqual(["a.service"]);
  });

  it("to the store if it follows a kind that the manager does not know", async () => {
    const { addManager, addWorker } = await feedWorld();
    await addManager();
    const newer = { ...keys.kinds.token, folder: "newer" };
    const kinds = registryKeys(keys.prefix, { ...FEATURE_KINDS, newer });
    expect((await addWorker("w", { kinds })).view.isPartial).toBe(false);
  });

  it("to a new listing if its manager's store may have been restored", async () => {
    const { store, addManager, addWorker } = await feedWorld();
    let connection = new AbortController();
    const watch = (key, options) =>
      store.watch(key, {
        ...options,
        signal: AbortSignal.any([options.signal, connection.signal]),
      });
    await addManager({ viewOptions: { store: overriding(store, { watch }) } });
    const { view } = await addWorker("w");
    const lost = connection;
    connection = new AbortController();
    lost.abort();
    await waitFor("a second listing", () => view.watches > 1);
    expect(view.isPartial).toBe(true);
  });
});
