import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { canBackUp, passwordFile } from "../backups/support.js";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import {
  type NetworkCluster,
  type NetworkMachine,
  startNetworkCluster,
} from "../network/cluster.js";
import {
  canRunStandby,
  followHint,
  IDLE_UNIT,
  inVolume,
  SLOWLY,
  shippedTo,
  volumeOn,
} from "./support.js";

const FLAGS = ["--network=false", "--ingress=false", "--machine-ttl=15"];

describe.skipIf(!canRunStandby || !canBackUp || !hasRelease)(
  "standby data of the last release",
  { timeout: 600_000 },
  () => {
    let cluster: NetworkCluster;
    /** The volume starts on the worker n2, and its standby on the manager n1. */
    let n1: NetworkMachine, n2: NetworkMachine;
    let bin: string;
    let snapshot: string;
    const sh = (script: string, witness = n1) => inVolume(cluster, witness, script);

    beforeAll(async () => {
      bin = join(mkdtempSync(join(tmpdir(), "flotilla-bin-")), "bin");
      symlinkSync(join(await releasedBuild(), "bin"), bin);
      cluster = await startNetworkCluster({ machines: 2, workers: 1, bin, flags: FLAGS });
      [n1, n2] = cluster.machines;
      await cluster.buildBusybox(bin);
      await cluster.api.volumes.create("data", { machine: "n2" });
      await cluster.api.put("db.container", { content: IDLE_UNIT, desired: "launched" });
      await shippedTo(cluster, n1, n1);
      await sh("echo 1 > rows");
      await shippedTo(cluster, n1, n1);
    }, 600_000);
    afterAll(async () => {
      await cluster?.[Symbol.asyncDispose]();
      rmSync(dirname(bin), { recursive: true });
    });

    it("fails over, and returns to a snapshot, after an upgrade", async () => {
      snapshot = (await cluster.api.volumes.createSnapshot("data")).id;
      await sh("echo 2 >> rows");
      await shippedTo(cluster, n1, n1);
      // The new release then has only snapshots that the old one shipped.
      await cluster.api.setAvailability(n1.id, { availability: "cordoned" });
      await n2.powerOff();
      rmSync(bin);
      symlinkSync(join(REPOSITORY, "bin"), bin);
      await n1.restartDaemon();
      await cluster.ok("machine", "uncordon", "n1");
      await waitFor(
        "a failover",
        async () => (await volumeOn(cluster, n1, "data")).primary === n1,
        SLOWLY,
      );
      expect(await sh("cat rows")).toBe("1\n2\n");

      await n2.powerOn();
      await shippedTo(cluster, n1, n2);
      await cluster.ok("volume", "move", "data", "n2");
      await shippedTo(cluster, n1, n1);
      expect((await volumeOn(cluster, n1, "data")).orphans).toHaveLength(1);
      await cluster.ok("volume", "snapshot", "restore", snapshot);
      expect(await sh("cat rows")).toBe("1\n");
      await shippedTo(cluster, n1, n1);
      await cluster.ok("volume", "move", "data", "n1");
      await shippedTo(cluster, n1, n2);
    });

    it("is promoted with its newest snapshot after the cluster was restored", async () => {
      const repository = join(cluster.root, "repository");
      mkdirSync(repository);
      const password = ["--password-file", passwordFile(cluster)];
      await cluster.ok("backup", "configure", repository, ...password);
      await waitFor(
        "a backup",
        async () => (await cluster.flotilla("backup", "run")).code === 0,
        SLOWLY,
      );
      // Each transfer deletes the snapshot before its parent.
      for (const row of [3, 4, 5]) {
        await sh(`echo ${row} >> rows`);
        await shippedTo(cluster, n1, n2);
      }
      await n1.powerOff();
      await n2.endDaemon("SIGKILL");

      const n3 = await cluster.addMachine("n3", FLAGS);
      await n3.init("--restore-from", repository, ...password, "--no-data");
      await n2.join((await n3.api.membership.createJoinToken({ role: "worker" })).token);
      const isWaiting = async () => {
        const { standby } = await volumeOn(cluster, n3, "data");
        expect(standby).toMatchObject({
          state: "waiting",
          problem: expect.stringContaining("would lose"),
        });
        return true;
      };
      await waitFor("the cluster to leave the failover to an operator", isWaiting, SLOWLY);
      expect(await followHint(n3, "standby-not-promoted")).toEqual(["volume promote data"]);
      expect(await sh("cat rows", n3)).toBe("1\n3\n4\n5\n");
      const isActive = async () =>
        (await n3.api.states()).some(({ active }) => active === "active");
      await waitFor("the unit to start", isActive, SLOWLY);
    });
  },
);
