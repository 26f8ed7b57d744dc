import { readFileSync } from "node:fs";
import { join } from "node:path";
import { unitNameOfPath } from "@flotilla/units";
import { describe, expect, it } from "vitest";
import { failoverRun } from "../../src/failover/failover-run.js";
import type { FencedService } from "../../src/failover/fenced-service.js";
import { DEBIAN_ETCD, EtcdCluster, FlotillaCluster, waitFor } from "../../src/index.js";
import { doctorNames } from "../operations/support.js";
import { has, temporaryDirectory, untilFinished } from "../support.js";
import { activeOn, FLAGS, startFenced, UNIT } from "./support.js";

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
