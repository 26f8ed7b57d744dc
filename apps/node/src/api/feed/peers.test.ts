import { describe, expect, it, vi } from "vitest";
import { activeOn, feedWorld, liveWorkers, unitRecords } from "../../../test/support/feed-world.js";
import { serve } from "../../../test/support/serve.js";
import { Catalog } from "../../features/images/catalog.js";
import { surplusCopies } from "../../features/images/garbage/surplus.js";
import { LocalImages } from "../../features/images/local-images.js";
import { stateOf } from "../../features/standby/state.js";
import { homeTopic } from "../../features/volumes/index.js";
import { Peers } from "../peers.js";
import { Router } from "../router.js";

const SERVICE = "[Service]\nExecStart=/bin/true\n";
const DIGEST = `sha256:${"a".repeat(64)}`;
const named = (count: number) => Array.from({ length: count }, (_, i) => `m${i}`);
const machinesOf = (view) => [...view.machines.keys()].sort();
const each = (ids: string[], key: (id: string) => string, value) =>
  Object.fromEntries(ids.map((id) => [key(id), value]));
const copies = (ids: string[], value = {}) =>
  each(ids, (id) => `image-copies/${DIGEST}/${id}`, value);

async function cluster(writes = {}) {
  const world = await feedWorld();
  await world.write(writes);
  return { ...world, manager: await world.addManager() };
}

it("sends each worker as many records in a large cluster as in a small one", async () => {
  /** All machines start, copy an image, run a unit and are drained. Then the last half fails. */
  async function recordsPerWorker(size: number): Promise<number> {
    const ids = named(size);
    const { write, addWorker } = await cluster(liveWorkers(["manager"], { worker: undefined }));
    const { view } = await addWorker("m4");
    let count = 0;
    view.onRecord(() => count++);
    for (const writes of [
      liveWorkers(ids),
      copies(ids.slice(0, 3)),
      copies(ids.slice(3)),
      Object.assign({}, ...ids.map((id) => unitRecords(`${id}.service`, SERVICE, id))),
      Object.assign({}, ...ids.map((id) => activeOn(`${id}.service`, id))),
      each(ids, (id) => `overrides/${id}`, { metadata: { rack: "a" } }),
      each(ids, (id) => `standby-reports/${id}`, { at: 0, volumes: [] }),
      each(ids, (id) => `volume-leases/running/${id}`, {}),
      each(ids.slice(size / 2), (id) => `machines/${id}`, null),
    ]) {
      await view.reaches(await write(writes));
    }
    return count;
  }
  // Its own 9, and the copy, record, override and volume lease of each of the image's three sources.
  expect([await recordsPerWorker(10), await recordsPerWorker(100)]).toEqual([21, 21]);
});

describe("a worker follows", () => {
  it("the managers, and the machines of its dependencies, networks and earlier journals", async () => {
    const { write, addWorker } = await cluster({
      ...liveWorkers(["w", "db", "neighbour", "earlier", "stranger"]),
      ...liveWorkers(["manager"], { worker: undefined }),
      "overrides/manager": { metadata: {}, availability: "draining" },
      ...activeOn("db.service", "db"),
      ...activeOn("other.service", "stranger"),
      "departures/a.service": { from: [{ machine: "earlier", cause: "", reason: "", at: 0 }] },
      "attachments/b.service/neighbour": {
        address: "10.0.0.2",
        names: [],
        links: [],
        ports: [],
        healthy: true,
        networks: [{ name: "front", aliases: [], internal: false }],
      },
    });
    const { view } = await addWorker("w");
    expect(machinesOf(view)).toEqual(["manager", "w"]);
    expect(view.machines.get("manager")?.value.availability).toBe("draining");
    const seen: string[][] = [];
    view.onChange(() => void (view.schedule.size > 0 && seen.push(machinesOf(view))));
    const file = "[Unit]\nRequires=db.service\n[Container]\nImage=localhost/a\nNetwork=front\n";
    await view.reaches(await write(unitRecords("a.service", file, "w")));
    expect(seen[0]).toEqual(["db", "earlier", "manager", "neighbour", "w"]);
    await view.reaches(await write({ "machines/neighbour": null, "schedule/a.service": null }));
    expect(machinesOf(view)).toEqual(["manager", "w"]);
  });

  it("a volume's primary as its standby, as the target of a move, or on request", async () => {
    const id = "0".repeat(16);
    const progress = { epoch: 0, copy: id, writesUntil: 1 };
    const { addWorker } = await cluster({
      ...liveWorkers(["primary", "standby", "target", "former"]),
      "volumes/data": {
        machine: "primary",
        machineName: "",
        id,
        epoch: 0,
        standby: { machine: "standby", maxLossMs: 1 },
      },
      "volume-moves/one": {
        to: "target",
        units: [],
        volumes: [{ name: "data", id, fetch: false }],
      },
      "volume-leases/running/primary": {},
      "standby-reports/primary": { at: 0, volumes: [{ name: "data", progress }] },
    });
    for (const machine of ["primary", "standby", "target", "former"]) {
      const { view } = await addWorker(machine);
      if (machine === "former") {
        expect(machinesOf(view)).toEqual(["former"]);
        view.include("test", [homeTopic("data")]);
        await view.refresh();
      }
      expect(stateOf(view, "data")).toMatchObject({ isLeased: true, progress });
      expect(machinesOf(view)).toEqual(expect.arrayContaining(["primary", "standby", "target"]));
    }
  });
});

it("lets a worker call a machine that it does not follow", async () => {
  const route = "GET /flotilla/v1/local/test";
  const api = await serve(new Router().on(route, ({ response }) => void response.end()));
  const urls = { ip: "127.0.0.1", api: api.url, peerUrl: "", clientUrl: "" };
  const { addWorker } = await cluster({
    ...liveWorkers(["far"]),
    "members/far": { name: "far", role: "worker", keyFingerprint: "", joinedAt: 0, ...urls },
  });
  const { view } = await addWorker("w");
  const peers = new Peers({ view, authenticator: {}, tls: () => undefined });
  expect((await peers.open("far", { route })).resume().statusCode).toBe(200);
});

describe("an image", () => {
  it("is found by a worker that has no copy, on live machines only", async () => {
    const { addWorker } = await cluster({
      ...liveWorkers(["m3", "m4"]),
      ...copies(named(5)),
    });
    const { view } = await addWorker("w");
    const local = new LocalImages({ view, machineId: "w", catalog: new Catalog(view, "w") });
    expect((await local.locate(DIGEST)).holders).toEqual(["m3", "m4"]);
    await view.refresh();
    expect(machinesOf(view)).toEqual([]);
  });

  it("is not given up by a worker while no manager answers", async () => {
    const { addWorker, write } = await cluster({ ...liveWorkers(["m3"]), ...copies(["m3"]) });
    const { view } = await addWorker("w");
    const service = { run: vi.fn() };
    const parts = { view, machineId: "w", catalog: new Catalog(view, "w"), service };
    const logins = { for: async () => ({}) };
    const local = new LocalImages({ ...parts, logins, directory: "/nonexistent" });

    const connection = vi.spyOn(view, "connected", "get").mockReturnValue(false);
    const asked = vi.spyOn(view, "including");
    const fetched = local.fetch(DIGEST);
    await expect.poll(() => asked.mock.calls.length + service.run.mock.calls.length).toBe(2);
    connection.mockRestore();
    await write(liveWorkers(["w"]));
    await fetched;
    expect(service.run.mock.lastCall[1].image.holders).toEqual(["m3"]);
  });

  it("is copied and dropped by the same workers as if they followed all machines", async () => {
    const ids = named(8);
    const { write, addWorker, manager } = await cluster(liveWorkers(ids));
    const views = await Promise.all(ids.map(async (id) => (await addWorker(id)).view));
    let seed = 11;
    const pick = <T>(items: T[]): T => {
      seed = (seed * 48_271) % 2_147_483_647;
      return items[seed % items.length]!;
    };
    const changes = [
      (id) => copies([id], pick([{}, { error: "failed" }, null])),
      (id) => copies([id], pick([{}, null])),
      (id) =>
        pick([
          liveWorkers([id]),
          liveWorkers([id], { disk: "full" }),
          { [`machines/${id}`]: null },
        ]),
      (id) => ({ [`overrides/${id}`]: pick([null, { metadata: {}, availability: "draining" }]) }),
    ];
    function decision(view, id: string): string {
      const catalog = new Catalog(view, id);
      const { missing, candidates } = catalog.replicas(DIGEST);
      const isNext = candidates.slice(0, missing).includes(id);
      if (isNext && catalog.holders(DIGEST).length > 0) return "copy";
      return surplusCopies(view, catalog, id).has(DIGEST) ? "drop" : "nothing";
    }
    const made = new Set<string>();
    for (let round = 0; round < 40; round++) {
      const revision = await write({ ...pick(changes)(pick(ids)), ...pick(changes)(pick(ids)) });
      await Promise.all(
        [manager.view, ...views].map((view) => view.reaches(revision, undefined, 1)),
      );
      const expected = ids.map((id) => decision(manager.view, id));
      expect(ids.map((id, i) => decision(views[i], id))).toEqual(expected);
      for (const one of expected) made.add(one);
    }
    expect([...made].sort()).toEqual(["copy", "drop", "nothing"]);
  });
});
