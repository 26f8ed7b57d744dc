// `npm run updates -w @flotilla/harness`
import { createReadStream, writeFileSync } from "node:fs";
import { join } from "node:path";
import { installLauncher } from "@flotilla/update";
import { expect, it, onTestFinished } from "vitest";
import { FlotillaCluster, waitFor } from "../../src/index.js";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import { GLOBAL_UNIT } from "../membership/machines.js";
import { LONG_LEASES } from "../support.js";
import { LIMITS, settled, UpdateSite } from "./support.js";

it.runIf(hasRelease)(
  "updates a cluster of 0.7.0 as its machines get slots, one at a time",
  { timeout: 900_000 },
  async () => {
    const release = await releasedBuild();
    const site = new UpdateSite();
    const cluster = await FlotillaCluster.create({ directory: site.root, flags: [LONG_LEASES] });
    onTestFinished(async () => {
      await cluster.stopAll();
      await site[Symbol.asyncDispose]();
    }, 120_000);
    for (const member of cluster.members) member.executable = join(release, "bin/flotillad");
    await cluster.startAll();
    const [first] = cluster.members;
    await first.api.put("everywhere.service", { content: GLOBAL_UNIT, desired: "launched" });
    const pids = () =>
      waitFor("the unit on every machine", async () => {
        const states = (await first.api.states()).filter(
          ({ name, active }) => name === "everywhere.service" && active === "active",
        );
        return states.length === 3 && states.map(({ mainPid }) => mainPid);
      });
    const before = await pids();

    for (const [i, member] of cluster.members.entries()) {
      const installed = { tree: join(site.bin, ".."), version: "0.7.0", format: 1 };
      const launcher = await installLauncher(join(member.directory, "update"), installed);
      member.executable = join(site.root, `${member.name}.cjs`);
      writeFileSync(
        member.executable,
        `const child = require("node:child_process").spawn(${JSON.stringify(launcher)}, process.argv.slice(2), { stdio: "inherit" });
        process.on("SIGTERM", () => child.kill());`,
      );
      member.process.signal("SIGUSR2");
      await member.process.exited;
      member.start();
      await member.ready();
      if (i === 0) {
        await first.api.updates.trust(site.key.publicKey.pem);
        await first.api.updates.publish(createReadStream(await site.sign("1.0.0")));
        await waitFor("the start", () => first.api.updates.start({ version: "1.0.0", ...LIMITS }));
      }
      const expected = cluster.members.map((_, j) => (j <= i ? "done" : "skipped")).join();
      await waitFor(expected, async () => {
        const { machines } = await settled(first, "1.0.0");
        return machines.map(({ state }) => state).join() === expected;
      });
      await cluster.members[2].api.put(`added-${i}.service`, {
        content: GLOBAL_UNIT,
        desired: "loaded",
      });
      expect(await pids()).toEqual(before);
    }
  },
);
