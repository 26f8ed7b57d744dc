import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { concurrently } from "@flotilla/internal";
import { PATIENCE } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { generatedFiles } from "../../../../packages/deploy/test/generated-folders.js";
import { shellProject } from "../compose/project.js";
import { writeFolder } from "../folders/support.js";
import { BUSYBOX, canRunNetworkCluster, type NetworkCluster } from "../network/cluster.js";
import { hasRelease } from "./release.js";
import { deployedOn, startReleasedMachine } from "./released-machine.js";

/** Those of the first 32 seeds whose folders the last release accepts and can start. */
const SEEDS = [2, 3, 4, 6, 7, 11, 14, 15, 16, 19, 20, 25, 29];

/** Writes a seed's folder, with names of its own, for the cluster's only machine. Returns its path. */
function writeGenerated(cluster: NetworkCluster, seed: number): string {
  const root = join(cluster.root, `seed-${seed}`);
  const withOwnNames = (text: string) =>
    text.replaceAll(/\b(u\d|both|(?<=Volume=)db)\b/g, `f${seed}$1`);
  const adapt = (text: string) =>
    withOwnNames(text)
      .replaceAll("Image=localhost/a", `Image=${BUSYBOX}\nExec=sleep 9999`)
      // No container gets a real path of the machine that runs the test.
      .replaceAll(/(?<=Volume=|src=)\//g, `${root}/host/`)
      .replaceAll("ROOT/shop", join(root, `f${seed}`))
      .replaceAll("Machine=b", "Machine=n1")
      .replaceAll("zone=b", "zone=a")
      .replaceAll("machine=aaaa", `machine=${cluster.machines[0].id}`);
  const files = Object.entries(generatedFiles(seed)).map(([name, text]) => [
    withOwnNames(name),
    adapt(text),
  ]);

  const folder = writeFolder(join(root, `f${seed}`), Object.fromEntries(files));
  symlinkSync("data", join(folder, "link"));
  const ofHost = ["srv/media/tv/file", "etc/localtime", "dev/file", "run/app/file"];
  writeFolder(join(root, "host"), Object.fromEntries(ofHost.map((path) => [path, "host\n"])));
  return folder;
}

it.runIf(hasRelease && canRunNetworkCluster)(
  "replaces nothing when the last release's generated folders are deployed again unchanged",
  { timeout: 900_000 * PATIENCE },
  async () => {
    const { cluster, released, update } = await startReleasedMachine("--metadata=zone=a");
    // The machine uses its paths in place, and another computer sends them.
    const shells = [false, true].map((isRemote) =>
      shellProject(cluster, "shell", {}, {}, { isRemote }),
    );
    await shells[0].ok(`echo key | ${released} secret set key -`);
    const folders = new Map(SEEDS.map((seed) => [seed, writeGenerated(cluster, seed)]));
    const deploy = (flotilla: string, seed: number) =>
      shells[seed % 2].ok(`${flotilla} deploy --healthy=1s ${folders.get(seed)}`);

    await concurrently(SEEDS, (seed) => deploy(released, seed));
    const before = await deployedOn(cluster);
    for (const seed of SEEDS) expect(before.processes.join()).toContain(`f${seed}u0`);

    await update();
    await concurrently(SEEDS, (seed) => deploy("flotilla", seed));
    expect(await deployedOn(cluster)).toEqual(before);
  },
);
