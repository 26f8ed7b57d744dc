import { mkdirSync } from "node:fs";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  type NetworkCluster,
  type NetworkMachine,
  startNetworkCluster,
} from "../network/cluster.js";
import { canRunStandby, IDLE_UNIT, inVolume, SLOWLY, shippedTo, volumeOn } from "./support.js";

describe.skipIf(!canRunStandby)("a standby", { timeout: 600_000 }, () => {
  let cluster: NetworkCluster;
  /** n1 is the only manager. The volume starts on n2, whose pool cannot grow, and its standby on n3. */
  let n1: NetworkMachine, n2: NetworkMachine, n3: NetworkMachine;
  const sh = (script: string) => inVolume(cluster, n1, script);
  const volume = () => volumeOn(cluster, n1, "data");
  const mountDisk = (machine: NetworkMachine) =>
    machine.exec("mount", "-o", "loop", `${machine.data}.disk`, `${machine.data}/volumes`);
  const isDown = ({ id }: NetworkMachine) =>
    waitFor(
      "a machine to be down",
      async () => (await n1.api.machines()).every((one) => one.id !== id),
      SLOWLY,
    );

  beforeAll(async () => {
    cluster = await startNetworkCluster({
      machines: 3,
      workers: 2,
      flags: ["--network=false", "--ingress=false", "--machine-ttl=15"],
      async prepare(machine) {
        if (machine.name !== "n2") return;
        mkdirSync(`${machine.data}/volumes`, { recursive: true });
        await machine.exec(
          "sh",
          "-c",
          'truncate -s 1200M "$0" && mkfs.ext4 -q -m 0 "$0"',
          `${machine.data}.disk`,
        );
        await mountDisk(machine);
      },
    });
    [n1, n2, n3] = cluster.machines;
    await cluster.loadBusybox();
    await cluster.ok("machine", "cordon", "n1");
    await cluster.ok("volume", "create", "data", "--machine", "n2");
    await cluster.api.put("db.container", { content: IDLE_UNIT, desired: "launched" });
    await shippedTo(cluster, n1, n3);
  }, 600_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("is reported as a risk while the store has one voter", async () => {
    for (const machine of [n1, n2]) {
      expect((await machine.flotilla("doctor")).stdout).toMatch(
        /data: a standby needs three managers: if n1 fails/,
      );
    }
  });

  /** Fills the pool, deletes a file that the standby has, and writes again. */
  async function reusesSpace(meanwhile: () => Promise<unknown>): Promise<void> {
    await sh("head -c 150M /dev/zero > first && sync first");
    await shippedTo(cluster, n1, n3);
    await meanwhile();
    // The pool grows until the disk is full, and a failed write frees its reservations.
    const isFull = async () =>
      Number(
        await sh("cat /dev/zero >> rest; sync -f .; sleep 1; df -m --output=avail . | tail -1"),
      ) < 8;
    await waitFor("a full pool", isFull, SLOWLY);
    // A snapshot that was being taken must not be the one that lacks the file.
    await sh("sleep 5; rm first");
    await waitFor(
      "free space",
      () => sh("head -c 50M /dev/zero > second && sync second && echo ok"),
      SLOWLY,
    );
    await sh("rm rest second");
  }

  /** The snapshot that holds deleted files goes in the next round, and btrfs frees its space later. */
  async function regainsSpace(): Promise<void> {
    await shippedTo(cluster, n1, n3);
    const free = async () => Number(await sh("sync -f .; df -m --output=avail . | tail -1"));
    await waitFor("the space of all deleted files", async () => (await free()) > 250, SLOWLY);
  }

  it("lets a full volume reuse the space of deleted files", async () => {
    // With the 8 MiB of a new file system, it is chance whether a full pool recovers.
    const metadata = /Metadata.*total=(\d+)/.exec(await sh("btrfs filesystem df --raw ."));
    expect(Number(metadata[1])).toBeGreaterThan(16 << 20);
    await reusesSpace(async () => {});
    await regainsSpace();
  });

  it("holds no space in a full volume while it is down", async () => {
    await reusesSpace(() => n3.powerOff());
    await n3.powerOn();
    await regainsSpace();
  });

  it("catches up on the former primary after a file was cloned and replaced", async () => {
    await sh("head -c 1M /dev/urandom > file && echo 1 > rows");
    await shippedTo(cluster, n1, n3);
    await n2.powerOff();
    await waitFor("a failover", async () => (await volume()).primary === n3, SLOWLY);
    await sh("cp --reflink=always file clone && mv clone file");
    await n2.host.reset();
    await n2.boot();
    await mountDisk(n2);
    n2.start();
    await shippedTo(cluster, n1, n2);
    expect((await volume()).orphans.map(({ machineName }) => machineName)).toEqual(["n2"]);
  });

  it("keeps its last snapshot if the volume is replaced, and each copy can be chosen", async () => {
    await sh("echo 2 >> rows");
    await shippedTo(cluster, n1, n2);
    // No failover goes to a cordoned machine.
    await cluster.ok("machine", "cordon", "n2");
    await n3.powerOff();
    await isDown(n3);
    await cluster.ok("machine", "uncordon", "n1");
    await cluster.ok("volume", "move", "--no-copy", "data", "n1");
    await cluster.ok("machine", "uncordon", "n2");
    await shippedTo(cluster, n1, n2);
    expect(await sh("ls")).toBe("");

    const onN2 = async () =>
      (await volume()).orphans.flatMap(({ id, machine }) => (machine === n2.id ? id : []));
    const [older, newer, ...others] = await onN2();
    expect(others).toEqual([]);
    expect(await cluster.ok("volume", "ls")).toContain(older);
    expect(
      await cluster.ok("volume", "backup", "-q", `data@${older}`, `${cluster.root}/old.tar`),
    ).toContain("Saved");
    expect((await n1.exec("tar", "-xOf", `${cluster.root}/old.tar`, "./rows")).stdout).toBe("1\n");
    await cluster.ok("volume", "rm", `data@${older}`);
    expect(await onN2()).toEqual([newer]);
    await cluster.ok("volume", "move", `data@${newer}`, "n2");
    expect(await sh("cat rows")).toBe("1\n2\n");
  });
});
