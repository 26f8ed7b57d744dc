import { readFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@flotilla/kv/client";
import { unitNameOfPath } from "@flotilla/units";
import { describe, expect, it } from "vitest";
import { failoverRun } from "../src/failover/failover-run.js";
import { FencedService } from "../src/failover/fenced-service.js";
import {
  DEBIAN_ETCD,
  ETCD,
  EtcdCluster,
  FlotillaCluster,
  type FlotillaClusterOptions,
  type Member,
  waitFor,
} from "../src/index.js";
import { doctorNames } from "./operations/support.js";
import { has, temporaryDirectory, untilFinished } from "./support.js";

const UNIT = "fenced.service";

async function activeOn(member: Member, unit = UNIT): Promise<string | undefined> {
  const states = await member.api.states();
  return states.find(({ name, active }) => name === unit && active === "active")?.machine;
}

/**
 * One that is stopped for two seconds is not dead yet: with the usual three its machine's unit would move, and run
 * twice, which nobody promises to prevent.
 */
const FLAGS = ["--machine-ttl=5"];
/** How long the store is unreachable: three machine TTLs, or twelve in the full run. */
const OUTAGE_MS = process.env["FULL"] ? 60_000 : 15_000;

/** With `endpoints` of a store that is not the cluster's own, and `more` sections of the unit. */
async function startFenced(
  options: Omit<FlotillaClusterOptions, "directory">,
  { endpoints, more = "" }: { endpoints?: readonly string[]; more?: string } = {},
) {
  const directory = temporaryDirectory();
  const cluster = untilFinished(
    await FlotillaCluster.start({ directory, flags: FLAGS, ...options }),
  );
  const service = new FencedService(directory, endpoints ?? cluster.clientUrls);
  await cluster.other().api.put(UNIT, { content: service.unit(more), desired: "launched" });
  await waitFor("the unit to run", () => activeOn(cluster.other()));
  await waitFor("its first work", () => service.alive().length === 1);
  return { cluster, service };
}

/** Kills the member that runs the unit; resolves to what happened once it runs elsewhere. */
async function killAndWait(cluster: FlotillaCluster, unit = UNIT) {
  const machine = (await activeOn(cluster.other(), unit)) ?? "";
  const victim = await cluster.byMachine(machine);
  await victim.kill();
  const witness = cluster.other(victim);
  const now = await waitFor("the unit to run elsewhere", async () => {
    const active = await activeOn(witness, unit);
    return active !== machine && active;
  });
  const { store } = await witness.api.cluster();
  const code = store.kind === "embedded" ? "store-member-down" : "machine-down";
  await doctorNames(witness.api, code, victim.name);
  return { victim, witness, now };
}

async function restartAndCheck(
  { victim, witness, now }: Awaited<ReturnType<typeof killAndWait>>,
  service: FencedService,
): Promise<void> {
  victim.start();
  await victim.ready();
  // The machine that came back learned that the unit moved: it must not start it again.
  await new Promise((resolve) => setTimeout(resolve, 2_000));
  expect(await activeOn(witness)).toBe(now);
  expect(await activeOn(victim)).toBe(now);
  expect((await victim.api.unit(UNIT)).content).toBe(service.unit());
  expect(service.alive()).toHaveLength(1);
  expect(service.trespasses()).toEqual([]);
}

describe("a machine's death", () => {
  it("moves its unit to another, and the machine that comes back does not run it too", async () => {
    const { cluster, service } = await startFenced({});
    const moved = await killAndWait(cluster);
    await restartAndCheck(moved, service);
  });

  it.skipIf(process.getuid?.() !== 0)("has its mount made elsewhere", async () => {
    const directory = temporaryDirectory();
    const cluster = untilFinished(await FlotillaCluster.start({ directory, flags: FLAGS }));
    const where = join(directory, "mounted");
    const unit = unitNameOfPath(where, "mount");
    const content = "[Mount]\nWhat=tmpfs\nType=tmpfs\nOptions=size=1M\n";
    const { api } = cluster.other();
    await api.put(unit, { content, desired: "launched" });
    await waitFor("the mount", () => activeOn(cluster.other(), unit));
    await killAndWait(cluster, unit);
    // The machines of this test are one, so that what the first one has mounted is there still.
    const mounted = () => readFileSync("/proc/self/mounts", "utf8").includes(where);
    expect(mounted()).toBe(true);
    await cluster.other().api.destroy(unit);
    await waitFor("its end", async () => !mounted());
  });

  it("moves its units and no others, and none runs twice, whether it led the store or not", async () => {
    const directory = temporaryDirectory();
    const { deaths, trespasses } = await failoverRun({
      directory,
      flags: FLAGS,
      deaths: ["follower", "leader"],
    });
    expect(trespasses).toEqual([]);
    for (const { lost, disturbed } of deaths) {
      expect(lost).toBe(3);
      expect(disturbed).toEqual([]);
    }
  });

  it.skipIf(!has(DEBIAN_ETCD))("moves its unit on an existing etcd", async () => {
    const etcd = untilFinished(
      await EtcdCluster.start({
        directory: temporaryDirectory(),
        members: 1,
        command: [DEBIAN_ETCD],
      }),
    );
    const store = `etcd://${etcd.endpoints.map((url) => url.slice("http://".length)).join(",")}`;
    const { cluster, service } = await startFenced({ store }, { endpoints: etcd.endpoints });
    const moved = await killAndWait(cluster);
    await restartAndCheck(moved, service);
  });
});

describe("a machine that is cut off", () => {
  it("has ended a unit with WhenCutOff=stop before another starts it, even if its flotillad hangs", async () => {
    // The last sixth of that time is the helper's to end it in: here two seconds.
    const flags = ["--machine-ttl=12"];
    const { cluster, service } = await startFenced(
      { flags },
      { more: "[X-Flotilla]\nWhenCutOff=stop\n" },
    );
    const machine = (await activeOn(cluster.other())) ?? "";
    const runner = await cluster.byMachine(machine);
    const witness = cluster.other(runner);
    runner.process.pause();
    const second = await waitFor("it to work elsewhere", () => service.lives()[1]);
    expect(service.alive()).toEqual([second.pid]);
    expect(service.trespasses()).toEqual([]);
    const now = await waitFor("the cluster to know", async () => {
      const active = await activeOn(witness);
      return active !== machine && active;
    });
    await doctorNames(witness.api, "store-member-down", runner.name);
    runner.process.resume();
    await runner.ready();
    await waitFor("the machine", async () => (await witness.api.machines()).length === 3);
    await new Promise((resolve) => setTimeout(resolve, 2_000));
    expect(await activeOn(witness)).toBe(now);
    expect(service.lives()).toHaveLength(2);
  });

  it("is none when one member of its store hangs", async () => {
    const store = untilFinished(
      await EtcdCluster.start({
        directory: temporaryDirectory(),
        members: 3,
        command: [process.execPath, ETCD],
      }),
    );
    const url = `etcd://${store.endpoints.map((each) => each.slice("http://".length)).join(",")}`;
    const cluster = untilFinished(
      await FlotillaCluster.start({
        directory: temporaryDirectory(),
        members: 1,
        store: url,
        flags: ["--machine-ttl=6"],
      }),
    );
    const { api } = cluster.other();
    const content = "[Service]\nExecStart=/bin/sleep 1000\n[X-Flotilla]\nWhenCutOff=stop\n";
    await api.put(UNIT, { content, desired: "launched" });
    const pid = async () => (await api.states()).find(({ active }) => active === "active")?.mainPid;
    const first = await waitFor("the unit to run", pid);
    await using client = connect({ endpoints: store.endpoints });
    const statuses = await Promise.all(store.endpoints.map((each) => client.status(each)));
    const follower = statuses.findIndex(({ memberId, leader }) => memberId !== leader);
    store.members[follower]!.process.pause();
    // Each member has its turn within three heartbeats, and who waits for it is cut off four seconds later.
    await new Promise((resolve) => setTimeout(resolve, 9_000));
    store.members[follower]!.process.resume();
    expect(await pid()).toBe(first);
  });

  it("starts it again when it is heard in time", async () => {
    const { cluster, service } = await startFenced({}, { more: "[X-Flotilla]\nWhenCutOff=stop\n" });
    const runner = await cluster.byMachine((await activeOn(cluster.other())) ?? "");
    const others = cluster.members.filter((member) => member !== runner);
    for (const other of others) other.process.pause();
    await waitFor("it to end", () => service.alive().length === 0);
    for (const other of others) other.process.resume();
    await waitFor("it to work again", () => service.alive().length === 1);
    expect(service.trespasses()).toEqual([]);
  });
});

describe("a store out of reach", () => {
  it("stops no unit, and all heals afterwards", async () => {
    const { cluster, service } = await startFenced({});
    const machine = (await activeOn(cluster.other())) ?? "";
    const runner = await cluster.byMachine(machine);
    const pid = await waitFor("its first work", () => service.alive()[0]);
    const others = cluster.members.filter((member) => member !== runner);
    for (const other of others) other.process.pause();
    await waitFor("the member to notice", async () => {
      const { status } = await fetch(`${runner.apiUrl}/health`);
      return status === 503;
    });
    await Promise.all([
      doctorNames(runner.api, "store-unreachable", runner.name),
      new Promise((resolve) => setTimeout(resolve, OUTAGE_MS)),
    ]);
    expect(service.alive()).toEqual([pid]);
    for (const other of others) other.process.resume();
    await Promise.all(cluster.members.map((member) => member.ready()));
    await waitFor("every machine", async () => (await runner.api.machines()).length === 3);
    // Long enough for an engine that took the machines for dead to have moved the unit.
    await new Promise((resolve) => setTimeout(resolve, 6_000));
    expect(await activeOn(runner)).toBe(machine);
    expect(service.alive()).toEqual([pid]);
    expect(service.trespasses()).toEqual([]);
  });
});
