import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { checkContainerSupport } from "@flotilla/container";
import { expect, it } from "vitest";
import { FLOTILLAD, FlotillaCluster, waitFor } from "../../src/index.js";
import { cli } from "../run.js";
import { has, LONG_LEASES, temporaryDirectory, untilFinished } from "../support.js";
import { hasRelease, releasedBuild } from "./release.js";

const SLEEP = "[Service]\nExecStart=/bin/sleep 9999\n";
const canRun = hasRelease && (await checkContainerSupport()).available && has("/bin/busybox");

it.runIf(canRun)(
  "upgrades a released cluster machine by machine without restarting a unit",
  { timeout: 400_000 },
  async () => {
    const release = await releasedBuild();
    const directory = temporaryDirectory();
    const cluster = untilFinished(
      await FlotillaCluster.create({ directory, flags: [LONG_LEASES] }),
    );
    for (const member of cluster.members) member.executable = join(release, "bin/flotillad");
    await cluster.startAll();
    const ids = await Promise.all(cluster.members.map((member) => member.machineId()));
    const leader = await waitFor(
      "a leader",
      async () => (await cluster.other().api.cluster()).engine,
    );
    const [first, second] = cluster.members.filter((_, i) => ids[i] !== leader);
    const firstId = await first.machineId();
    const flotilla = async (...args) => {
      const result = await cli([first.socket])(...args);
      expect(result.code, result.stderr).toBe(0);
      return result.stdout;
    };
    const running = async () =>
      (await first.api.states()).filter(({ active }) => active === "active");
    const pids = async () => (await running()).map(({ name, mainPid }) => `${name} ${mainPid}`);
    const upgrade = async (member) => {
      member.process.signal("SIGUSR2");
      await member.process.exited;
      member.executable = FLOTILLAD;
      member.start();
      await member.ready();
    };

    // The released daemon has no scale route.
    await first.api.put("old@.service", { content: SLEEP, desired: "inactive" });
    await expect(flotilla("scale", "old@", "1")).rejects.toThrow(
      "still run a release before 0.5.0",
    );

    await first.api.put("everywhere.service", {
      content: `${SLEEP}[X-Fleet]\nGlobal=yes\n`,
      desired: "launched",
    });
    await first.api.put("plain.service", { content: SLEEP, desired: "launched" });
    await expect.poll(running, { timeout: 60_000 }).toHaveLength(4);
    const before = await pids();

    await upgrade(first);
    await waitFor(
      "the upgraded machine to lead",
      async () => (await first.api.cluster()).engine === firstId,
    );

    // A secret is stored only once two managers have the cluster key.
    await upgrade(second);

    const context = join(directory, "context");
    mkdirSync(context);
    copyFileSync("/bin/busybox", join(context, "busybox"));
    writeFileSync(
      join(context, "Dockerfile"),
      'FROM scratch\nCOPY busybox /\nCMD ["/busybox", "sleep", "9999"]\n',
    );
    await flotilla("image", "build", "-t", "localhost/sleeper", context);
    writeFileSync(join(context, "password"), "not for old machines");
    await flotilla("secret", "set", "password", join(context, "password"));
    const files = {
      "box@.service": "[Container]\nImage=localhost/sleeper\nNetwork=none\nStopSignal=SIGKILL\n",
      "private.service": `${SLEEP}[X-Flotilla]\nSecret=password\n[X-Fleet]\nGlobal=yes\n`,
    };
    await first.api.put("box@.service", { content: files["box@.service"], desired: "inactive" });
    for (const i of [1, 2, 3]) await first.api.put(`box@${i}.service`, { desired: "launched" });
    await first.api.put("private.service", {
      content: files["private.service"],
      desired: "launched",
    });
    await expect.poll(running, { timeout: 60_000 }).toHaveLength(9);
    const added = (await first.api.states()).filter(({ name }) => /^(box|private)/.test(name));
    expect(added.map(({ machine }) => machine)).not.toContain(leader);
    const { machines } = await first.api.explain("box@1.service");
    expect(machines.find(({ machine }) => machine === leader).reasons.join()).toContain(
      "flotilla.containers",
    );
    const mixed = await pids();
    expect(mixed).toEqual(expect.arrayContaining(before));

    await upgrade(cluster.members[ids.indexOf(leader)]);
    await expect.poll(running, { timeout: 60_000 }).toHaveLength(10);
    expect(await pids()).toEqual(expect.arrayContaining(mixed));
  },
);
