import { describe, expect, it, vi } from "vitest";
import { ADMIN, service, startWorld } from "../../../../test/support/deployment-world.js";
import { NodeError } from "../../../errors.js";
import { secretResolver } from "../../secrets/references.js";
import { Vault, valueKey } from "../../secrets/vault.js";
import { Sweep } from "./sweep.js";

const MINUTE = 60_000;
const file = (label) => `compose.shop.${label}`;
const web = (label, more = {}) => service("web", { lines: `Secret=${file(label)}`, ...more });

async function start() {
  const world = await startWorld();
  const { view, vault, clock } = world;
  world.resolvers.unshift(secretResolver(view));
  const store = (name, kind = "secret") => vault.set(kind, name, Buffer.from(name));
  return {
    ...world,
    upload: store,
    stored: () => [...view.records.secret.keys(), ...view.records.config.keys()].sort(),
    async deployWith(label, more = {}) {
      await store(file(label));
      return world.up([web(label, more)]);
    },
    /** Runs only the periodic sweep, so that no reservation expires. */
    async sweepFor(ms, sweep = world.sweep) {
      const endMs = clock.ms + ms;
      while (clock.ms < endMs) clock.ms += await sweep.run(world.leadership());
    },
  };
}

describe("after a deployment", () => {
  it("keeps exactly the files of the kept revisions, and deletes all with the project", async () => {
    const world = await start();
    const labels = [..."abcdefghijlm"];
    await world.upload(file("key"), "config");
    for (const label of labels) await world.deployWith(label);
    // The last deployment has pushed out a revision only with its outcome.
    expect(world.stored()).toEqual([...labels.slice(1), "key"].sort().map(file));
    await world.sweepFor(20 * MINUTE);
    expect(world.stored()).toEqual([...labels.slice(2), "key"].sort().map(file));

    expect((await world.deploy({ action: "rollback", revision: 3 })).phase).toBe("done");
    await world.deploy({ action: "down" });
    expect(world.stored()).toEqual([]);
    expect((await world.store.range(valueKey(world.keys, ""), { prefix: true })).kvs).toEqual([]);
  });

  it("keeps the record of a pinned copy for as long as its volume", async () => {
    const world = await start();
    await world.put("volume", "shop.bind.data", {
      id: "00mjq3k8x1a4f09c",
      machine: "m1",
      machineName: "m1",
    });
    for (const label of ["key", "bind.data", "bind.removed"])
      await world.upload(file(label), "config");
    await world.deployWith("a");
    await world.deploy({ action: "down" });
    expect(world.stored()).toEqual([file("bind.data"), file("key")]);
  });

  it("spares a file that a one-off container has uploaded meanwhile", async () => {
    const world = await start();
    const { id } = await world.submit({ action: "up", services: [service("web")] });
    await world.upload(file("run"));
    await world.finish(id);
    expect(world.stored()).toEqual([file("run")]);
  });
});

describe("the periodic sweep", () => {
  it("deletes a backlog without a deployment, once the grace period is over", async () => {
    const world = await start();
    await world.deployWith("used");
    for (let count = 0; count < 70; count++) await world.upload(file(`old${count}`));

    await world.sweepFor(9 * MINUTE);
    expect(world.stored()).toHaveLength(71);
    await world.sweepFor(2 * MINUTE);
    expect(world.stored()).toEqual([file("used")]);
  });

  it("restarts the grace period of a file that is stored again", async () => {
    const world = await start();
    await world.up([service("web")]);
    await world.upload(file("run"));
    await world.sweepFor(9 * MINUTE);

    const results = await Promise.all(Array.from({ length: 12 }, () => world.upload(file("run"))));
    for (const result of results)
      expect(result).toMatchObject({ changed: false, info: { version: 1 } });
    await world.sweepFor(9 * MINUTE);
    expect(world.stored()).toEqual([file("run")]);
    await world.sweepFor(3 * MINUTE);
    expect(world.stored()).toEqual([]);
  });

  it("deletes the files of a removed project, but none that a user has named", async () => {
    const world = await start();
    await world.upload("compose.gone.key", "config");
    for (const name of ["compose.gone.env", "compose.my.token", "db"]) await world.upload(name);
    await world.sweepFor(30 * MINUTE);
    expect(world.stored()).toEqual(["compose.my.token", "db"]);
  });

  it("spares the upload of an up that has not been submitted, however long it takes", async () => {
    const world = await start();
    await world.deployer.prepare("shop", "slow", {}, ADMIN);
    await world.upload(file("new"));
    await world.sweepFor(60 * MINUTE);
    expect(world.stored()).toEqual([file("new")]);

    await world.deployer.cancel("shop", "slow");
    await world.sweepFor(2 * MINUTE);
    expect(world.stored()).toEqual([]);
  });

  it("deletes nothing if an up reserves the project after the decision", async () => {
    const world = await start();
    await world.up([service("web")]);
    await world.upload(file("old"));
    const txn = vi.fn(async (request) => {
      await world.deployer.prepare("shop", "late", {}, ADMIN);
      return world.store.txn(request);
    });

    await world.sweepFor(15 * MINUTE, new Sweep({ ...world, store: { txn } }));
    expect(txn).toHaveBeenCalledOnce();
    expect(world.stored()).toEqual([file("old")]);
  });

  it("spares the files of checkpoints and of other features' settings", async () => {
    const world = await start();
    await world.up([service("web")]);
    for (const label of ["acme", "saved", "unused"]) await world.upload(file(label));
    const checkpoint = { units: [], always: true, references: [`secret:${file("saved")}`] };
    await world.put("retained", `shop/${"0".repeat(16)}`, checkpoint);
    const guard = (_, name) => {
      if (name === file("acme")) throw new NodeError("in-use", "ingress needs it");
    };

    const vault = new Vault({ ...world, removalGuards: [guard] });
    await world.sweepFor(15 * MINUTE, new Sweep({ ...world, vault }));
    expect(world.stored()).toEqual([file("acme"), file("saved")]);
  });

  it("leaves a way back after the units were destroyed without down", async () => {
    const world = await start();
    await world.deployWith("a");
    for (const unit of [...world.view.units.keys()]) await world.remove("unit", unit);
    await world.sweepFor(15 * MINUTE);
    expect(world.stored()).toEqual([file("a")]);
  });

  it("deletes nothing while a record is unreadable", async () => {
    const world = await start();
    await world.up([service("web")]);
    await world.upload(file("a"));
    await world.put("unit", "other.service", { content: 1 });
    await world.sweepFor(15 * MINUTE);
    expect(world.stored()).toEqual([file("a")]);
  });
});
