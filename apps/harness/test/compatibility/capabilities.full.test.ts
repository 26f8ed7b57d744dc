import { join } from "node:path";
import { expect, it } from "vitest";
import { FLOTILLAD, FlotillaCluster } from "../../src/index.js";
import { LONG_LEASES, temporaryDirectory, untilFinished } from "../support.js";
import { hasRelease, releasedBuild } from "./release.js";

/** Returns the capabilities that a daemon advertises on this machine, without devices and interfaces. */
async function advertisedBy(executable: string): Promise<string[]> {
  const options = { directory: temporaryDirectory(), members: 1, flags: [LONG_LEASES] };
  const cluster = untilFinished(await FlotillaCluster.create(options));
  const [member] = cluster.members;
  member.executable = executable;
  await cluster.startAll();
  const [{ capabilities }] = await member.api.machines();
  return capabilities.filter((name) => !/^(cdi\/|parent\.)/.test(name));
}

it.runIf(hasRelease)("advertises the capabilities of 0.7.0", { timeout: 600_000 }, async () => {
  const released = await advertisedBy(join(await releasedBuild(), "bin/flotillad"));
  const current = await advertisedBy(FLOTILLAD);

  expect(released).toContain("deployments");
  expect(current).toEqual(expect.arrayContaining(released));
  expect(current).toEqual([...new Set(current)]);
});
