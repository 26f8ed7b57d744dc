import { rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { PATIENCE } from "@flotilla/test-support";
import { expect } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { processesOf } from "../observe.js";
import { temporaryDirectory, untilFinished } from "../support.js";
import { untilMigrated } from "./data-version.js";
import { releasedBuild } from "./release.js";

/** Returns what neither an update nor an unchanged deployment may change. */
export async function deployedOn({ api }: NetworkCluster) {
  const files = {};
  for (const { name } of await api.units()) files[name] = (await api.unit(name)).content;
  const histories = {};
  for (const { name } of await api.projects.list()) {
    histories[name] = (await api.projects.revisions(name)).map(
      ({ revision, at, cause, outcome, changed }) => ({ revision, at, cause, outcome, changed }),
    );
  }
  return { files, histories, processes: await processesOf(api) };
}

/** Starts one machine of the last release with BusyBox, until the test ends. `released` is the shell command of its CLI. */
export async function startReleasedMachine(...flags: string[]) {
  const release = join(await releasedBuild(), "bin");
  const bin = join(temporaryDirectory(), "bin");
  symlinkSync(release, bin);
  const options = { machines: 1, bin, flags: ["--ingress=false", ...flags] };
  const cluster = untilFinished(await startNetworkCluster(options));
  await cluster.loadBusybox();

  /** Hands the machine over to this checkout's daemon, which must change nothing that is deployed. */
  async function update(): Promise<void> {
    const before = await deployedOn(cluster);
    rmSync(bin);
    symlinkSync(join(REPOSITORY, "bin"), bin);
    await cluster.machines[0].restartDaemon();
    await untilMigrated((key) => cluster.ok("kv", "get", "--print-value-only", key));
    const limits = { timeout: 60_000 * PATIENCE, interval: 1_000 };
    await expect.poll(() => deployedOn(cluster), limits).toEqual(before);
  }

  return { cluster, update, released: `"${process.execPath}" "${release}/flotilla"` };
}
