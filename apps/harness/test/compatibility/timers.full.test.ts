import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { FLOTILLAD, FlotillaCluster, waitFor } from "../../src/index.js";
import { LONG_LEASES, temporaryDirectory, untilFinished } from "../support.js";
import { hasRelease, releasedBuild } from "./release.js";

it.runIf(hasRelease)(
  "a timer of the last release keeps its times through an update, which runs no job",
  { timeout: 400_000 },
  async () => {
    const directory = temporaryDirectory();
    const cluster = untilFinished(
      await FlotillaCluster.create({ directory, members: 1, flags: [LONG_LEASES] }),
    );
    const [member] = cluster.members;
    const released = join(await releasedBuild(), "bin/flotillad");
    member.executable = released;
    await cluster.startAll();
    const file = join(directory, "runs");
    writeFileSync(file, "");
    const runs = (): number => readFileSync(file, "utf8").length;
    const job = `[Service]\nType=oneshot\nExecStart=/bin/sh -c "echo >>${file}"\n[X-Fleet]\nMachineOf=db.service\n`;
    const timer = "[Timer]\nOnActiveSec=0\nOnUnitActiveSec=1h\n";
    await member.api.put("db.service", {
      content: "[Service]\nExecStart=/bin/sleep 9999\n",
      desired: "launched",
    });
    await member.api.put("job.service", { content: job, desired: "inactive" });
    await member.api.put("job.timer", { content: timer, desired: "launched" });
    const stateOf = async (unit: string) =>
      (await member.api.states()).find(({ name }) => name === unit);
    await waitFor(
      "the run",
      async () => runs() === 1 && (await stateOf("job.service"))?.active === "inactive",
    );
    const times = async () => [
      (await stateOf("job.timer"))?.changedAt,
      (await member.api.explain("job.timer")).reason,
    ];
    const before = await times();
    expect(before[1]).toMatch(/^it elapses next at/);

    // The update, and then its rollback.
    for (const executable of [FLOTILLAD, released]) {
      member.process.signal("SIGUSR2");
      await member.process.exited;
      member.executable = executable;
      member.start();
      await member.ready();
      await expect.poll(times, { timeout: 60_000 }).toEqual(before);
      await waitFor("the job's state", () => stateOf("job.service"));
    }
    await member.api.put("last.service", {
      content: "[Service]\nExecStart=/bin/sleep 9999\n",
      desired: "launched",
    });
    await waitFor(
      "a later start",
      async () => (await stateOf("last.service"))?.active === "active",
    );
    expect(runs()).toBe(1);
  },
);
