import { connect } from "@flotilla/kv/client";
import { describe, expect, it } from "vitest";
import { ETCD, EtcdCluster, FlotillaCluster, waitFor } from "../../src/index.js";
import { doctorNames } from "../operations/support.js";
import { temporaryDirectory, untilFinished } from "../support.js";
import { activeOn, startFenced, UNIT } from "./support.js";

describe("a partitioned machine", () => {
  it("has ended a unit with WhenCutOff=stop before another starts it, even if its flotillad hangs", async () => {
    // The helper has the last sixth of the TTL to stop the unit: two seconds here.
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
    expect(service.overlaps()).toEqual([]);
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

  it("is not detected falsely when one store member hangs", async () => {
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
    // Each member is used within three heartbeats; a machine stuck on one would count as
    // partitioned four seconds later.
    await new Promise((resolve) => setTimeout(resolve, 9_000));
    store.members[follower]!.process.resume();
    expect(await pid()).toBe(first);
  });
});
