// `npm run updates -w @flotilla/harness`

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { canMount } from "@flotilla/test-support/abilities";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import type { Machine } from "../membership/machines.js";
import { committed, LIMITS, launch, settled, UpdateSite } from "./support.js";

describe("faults during an update", { timeout: 900_000 }, () => {
  const site = new UpdateSite();
  let machines: Machine[];
  const links = ({ data }: Machine) => readdirSync(join(data, "update"));
  const large = (version) =>
    site.archive(version, "", (top) => writeFileSync(join(top, "padding"), Buffer.alloc(30e6)));
  const until = (what, condition) =>
    waitFor(what, condition, { intervalMs: 5, timeoutMs: 300_000 });

  beforeAll(async () => {
    machines = await site.cluster(3);
    await machines[0].sees("voter up", "voter up", "voter up");
  }, 900_000);
  afterAll(() => site[Symbol.asyncDispose]());

  it("survives SIGKILL at every step, and the death of the leader", async () => {
    const [n1] = machines;
    await site.publish("1.0.0", large("1.0.0"));
    await n1.api.updates.start({ version: "1.0.0", ...LIMITS, healthyMs: 1_000 });
    const victim = await until("unpacking", () => machines.find((one) => links(one).includes("b")));
    const witness = machines.find((one) => one !== victim);
    const restart = async (isThere = () => true) => {
      await until("the next step", isThere);
      await victim.daemon.kill();
    };
    const start = () => void launch(victim).catch(() => undefined);
    const hasTrial = (left) => () => links(victim).some((name) => name.split(".")[2] === left);
    await restart();
    // Staged, activated, started, verifying and marked good.
    for (const step of [
      () => existsSync(join(victim.data, "update/b/release.json")),
      () => hasTrial("3")() || hasTrial("2")(),
      async () =>
        (await witness.api.updates.status()).machines.some(({ state }) => state === "verifying"),
      () => committed(victim) === "1.0.0",
    ]) {
      start();
      await restart(step);
    }
    await launch(victim);

    const { engine } = await waitFor("a leader", async () => {
      const cluster = await witness.api.cluster();
      return cluster.engine !== undefined && cluster;
    });
    const leader = machines.find(({ id }) => id === engine);
    await leader.daemon.kill();
    const survivor = machines.find((one) => one !== leader);
    await waitFor(
      "another leader",
      async () => ![engine, undefined].includes((await survivor.api.cluster()).engine),
      { timeoutMs: 300_000 },
    );
    await launch(leader);
    expect((await settled(n1, "1.0.0")).update).toMatchObject({ phase: "done" });
    expect(machines.map(committed)).toEqual(["1.0.0", "1.0.0", "1.0.0"]);
  });

  it.runIf(canMount)("stops at a full disk, and raises the format only at the end", async () => {
    const [n1, n2] = machines;
    // The slots of n2 move to a small file system.
    const [slots, copy] = [join(n2.data, "update"), join(n2.home, "slots")];
    await n2.stop();
    execFileSync("mv", [slots, copy]);
    mkdirSync(slots);
    execFileSync("mount", ["-t", "tmpfs", "-o", "size=40m", "tmpfs", slots]);
    try {
      execFileSync("cp", ["-a", `${copy}/.`, slots]);
      await launch(n2);
      await site.publish("2.0.0", large("2.0.0"), { format: 2 });
      await n1.api.updates.start({ version: "2.0.0", ...LIMITS });
      const stopped = await settled(n1, "2.0.0");
      expect(stopped.update.reason).toMatch(/^n2: cannot install release 2.0.0: tar: /);
      expect([stopped.format, committed(n2)]).toEqual([1, "1.0.0"]);
      await n2.daemon.kill();
      await launch(n2);

      execFileSync("mount", ["-o", "remount,size=100m", slots]);
      await n1.api.updates.resume();
      expect((await settled(n1, "2.0.0")).update).toMatchObject({ phase: "done" });
      await waitFor("format 2", async () => (await n1.api.updates.status()).format === 2);
      await expect(n1.api.updates.rollback()).rejects.toThrow("cannot read stored format 2");
    } finally {
      await n2.stop();
      execFileSync("umount", ["--lazy", slots]);
    }
  });
});
