import { readFileSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { Connection, readText } from "@flotilla/client/internal";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { waitFor } from "../../src/index.js";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import { type Machine, Site } from "./machines.js";

const SLEEP = "[Service]\nExecStart=/bin/sh -c 'echo hello; exec sleep 100000'\n";

function start(through: Machine, name: string, on: Machine, more = "") {
  const content = `${SLEEP}${more}[X-Fleet]\nMachineID=${on.id}\n`;
  return waitFor(`${name} to be accepted`, () =>
    through.api.put(name, { content, desired: "launched" }),
  );
}

async function get({ data }: Machine, path: string, method = "GET") {
  const connection = new Connection({ endpoints: [`unix://${data}/api.sock`] });
  const response = await connection.open({ method, path });
  return { headers: response.headers, text: await readText(response) };
}

/** The number of units in a machine's view. */
async function followed(machine: Machine): Promise<number> {
  return Number(/^flotilla_units (\d+)$/m.exec((await get(machine, "/metrics")).text)?.[1]);
}

/** Adds a machine that starts the programs in `bin`. */
async function addFrom(site: Site, name: string, bin: string, ...flags: string[]) {
  return site.add(name, { bin, flags: (await site.local(name, ...flags)).flags.slice(1) });
}

describe.skipIf(!hasRelease)("three managers, a worker, and a worker of release 0.7.0", () => {
  // The tests share one cluster and run in order.
  const site = new Site();
  let managers: Machine[], worker: Machine, old: Machine;
  let pids: object;

  beforeAll(async () => {
    const ttl = "--machine-ttl=15";
    managers = await Promise.all(["m1", "m2", "m3"].map((name) => site.local(name, ttl)));
    worker = await site.local("new", ttl);
    old = await addFrom(site, "old", join(await releasedBuild(), "bin"), ttl);
    const token = await managers[0].init();
    for (const manager of managers.slice(1)) await manager.join(token);
    await Promise.all([worker.join(token), old.join(token)]);
    await managers[0].sees("voter up", "voter up", "voter up", "worker up", "worker up");
  }, 600_000);
  afterAll(() => site[Symbol.asyncDispose]());

  it("runs units that depend on each other across the two versions", async () => {
    const [m1] = managers;
    await start(m1, "unrelated.service", m1);
    await start(m1, "c.service", old, "[Unit]\nRequires=b.service\nAfter=b.service\n");
    await start(m1, "a.service", old);
    await start(m1, "b.service", worker, "[X-Flotilla]\nWaitFor=a.service\nService=b\nPort=80\n");
    await m1.pidsOf("c.service", 1);
    pids = await m1.pidsOf("b.service", 1);
    expect([await followed(worker), await followed(old)]).toEqual([2, 3]);
    await waitFor("the endpoint of b", () => get(old, "/flotilla/v1/services/b"));
  });

  it("answers reads on both workers as a manager does", async () => {
    await managers[0].pidsOf("unrelated.service", 1);
    for (const path of ["/flotilla/v1/units", "/flotilla/v1/states", "/fleet/v1/units"]) {
      await waitFor(`the same ${path} everywhere`, async () => {
        const answers = await Promise.all([managers[0], worker].map((one) => get(one, path)));
        expect(answers[1].text).toBe(answers[0].text);
        return true;
      });
    }
    expect(await old.api.states()).toHaveLength(4);
    await expect(get(worker, "/flotilla/v1/units/unrelated.service/journal")).rejects.toMatchObject(
      {
        code: "needs-manager",
      },
    );
  });

  it("lets a worker's certificate read the cluster's state, and nothing else", async () => {
    const { caFile, certFile, keyFile } = worker.tls;
    const [ca, cert, key] = [caFile, certFile, keyFile].map((file) => readFileSync(file, "utf8"));
    const connection = new Connection({
      endpoints: [managers[0].addresses.api],
      tls: { ca, cert, key },
    });
    const statusOf = (route: string) => {
      const [method, path] = route.split(" /");
      const headers = { "flotilla-read-as": "admin" };
      return connection.open({ method, path: `/flotilla/v1/${path}`, headers }).then(
        (response) => response.resume().statusCode,
        ({ status }) => status,
      );
    };
    expect(await statusOf("GET /units")).toBe(200);
    const refused = ["GET /secret-key", "GET /join-tokens", "GET /units/a.service/journal"];
    for (const route of [...refused, "GET /configs/a", "DELETE /units/a.service"]) {
      expect(await statusOf(route), route).toBe(403);
    }
  });

  it("keeps the worker's view narrow and current while each manager hangs in turn", async () => {
    const before = await followed(worker);
    for (const [i, hung] of managers.entries()) {
      const other = managers[(i + 1) % managers.length];
      hung.daemon!.pause();
      try {
        await start(other, `during${i}.service`, worker);
        await other.pidsOf(`during${i}.service`, 1);
        expect(await followed(worker)).toBe(before + 1 + i);
      } finally {
        hung.daemon!.resume();
      }
      await hung.sees("voter up", "voter up", "voter up", "worker up", "worker up");
    }
    expect(await managers[0].pidsOf("b.service", 1)).toEqual(pids);
  }, 600_000);

  it("answers for the worker's own units without any manager", async () => {
    await Promise.all(managers.map((manager) => manager.daemon!.kill()));
    const status = await get(worker, "/flotilla/v1/units/b.service/status");
    expect(JSON.parse(status.text)).toMatchObject([{ active: "active", mainPid: pids[worker.id] }]);
    expect((await get(worker, "/flotilla/v1/units/b.service/journal")).text).toContain("hello");
    const units = await get(worker, "/flotilla/v1/units");
    expect(units.headers["flotilla-stale"]).toBe("partial");
    expect(units.text).toContain("b.service");
    for (const manager of managers) manager.start();
    await start(managers[0], "after.service", worker);
    await managers[0].pidsOf("after.service", 1);
    expect(await managers[0].pidsOf("b.service", 1)).toEqual(pids);
  }, 600_000);
});

it.skipIf(!hasRelease)(
  "runs a worker beside a manager of release 0.7.0, and has a narrow view after the manager's update",
  async () => {
    await using site = new Site();
    const bin = join(site.root, "bin");
    symlinkSync(join(await releasedBuild(), "bin"), bin);
    const manager = await addFrom(site, "old", bin, "--machine-ttl=10");
    const worker = await site.local("new", "--machine-ttl=10");
    await manager.init();
    await worker.join((await manager.ok("machine", "token")).trim().split(" ").at(-1)!);
    await start(manager, "unrelated.service", manager);
    await start(manager, "own.service", worker);
    const pids = await worker.pidsOf("own.service", 1);

    manager.daemon!.signal("SIGUSR2");
    await waitFor("the handover", () => !manager.daemon!.running);
    rmSync(bin);
    symlinkSync(join(REPOSITORY, "bin"), bin);
    manager.start();
    await waitFor("the narrow view", async () => (await followed(worker)) === 1);
    expect(await worker.pidsOf("own.service", 1)).toEqual(pids);
  },
  600_000,
);
