import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { median } from "../../src/bench/table.js";
import { shellProject } from "../compose/project.js";
import { BUSYBOX, startNetworkCluster } from "../network/cluster.js";
import { canBackUp, passwordFile } from "./support.js";

const MEGABYTES = Number(process.env["MEGABYTES"] ?? 2_048);
const ROUNDS = Number(process.env["ROUNDS"] ?? 3);

async function seconds(work: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await work();
  return (performance.now() - start) / 1_000;
}

// `npm run bench:backups` runs it.
it.runIf(canBackUp)(
  "prints the time of a backup and of restic alone",
  { timeout: 1_800_000 },
  async () => {
    await using cluster = await startNetworkCluster({ machines: 1 });
    const [machine] = cluster.machines;
    const password = passwordFile(cluster);
    await cluster.buildBusybox();
    const project = shellProject(cluster, "bench", {
      services: {
        app: { image: BUSYBOX, init: true, command: "sleep 100000", volumes: ["data:/data"] },
      },
      volumes: { data: { "x-flotilla": { snapshots: true } } },
    });
    await project.ok("flotilla compose up -d");
    const [{ name, id }] = await cluster.api.volumes.list();
    const source = `${join(machine.data, "volumes", name, id)}/`;
    const shell = async (script: string) => {
      const { code, stderr } = await machine.exec("sh", "-ec", script);
      expect(code, stderr).toBe(0);
    };
    // The pool grows by itself, but not as fast as this writes.
    for (let done = 0; done < MEGABYTES; done += 64) {
      const write = `head -c 64M /dev/urandom >${source}${done}; sync -f ${source}`;
      await expect
        .poll(async () => (await machine.exec("sh", "-ec", write)).code, { timeout: 120_000 })
        .toBe(0);
    }
    const snapshot = join(machine.data, "volumes/.pool/bench");
    /** Every run starts with an empty repository, an idle disk, and the volume in the page cache. */
    async function measure(repository: string, work: () => Promise<unknown>): Promise<number> {
      await shell(`cat ${source}* >/dev/null; sync -f ${repository}`);
      const result = await seconds(work);
      await shell(`rm -r ${repository}`);
      return result;
    }
    async function alone(directory: string): Promise<number> {
      const repository = mkdtempSync(join(cluster.root, "restic-"));
      const restic = `restic -q -r ${repository} --password-file ${password} --cache-dir ${repository}.cache`;
      await shell(`${restic} init`);
      return measure(repository, () => shell(`cd ${directory}; ${restic} backup .`));
    }
    const times = { backup: [], "restic on the volume": [], "restic on a snapshot": [] };
    for (let round = 0; round < ROUNDS; round++) {
      times["restic on the volume"].push(await alone(source));
      const repository = join(cluster.root, `flotilla-${round}`);
      await cluster.ok("backup", "configure", repository, "--password-file", password);
      times.backup.push(await measure(repository, () => cluster.api.backups.run()));
      // A snapshot does not share the volume's page cache.
      await shell(`btrfs subvolume snapshot -r ${source} ${snapshot}`);
      times["restic on a snapshot"].push(await alone(snapshot));
      await shell(`btrfs subvolume delete ${snapshot}`);
    }
    for (const [label, values] of Object.entries(times)) {
      const ratio = median(times.backup.map((value, round) => value / values[round])).toFixed(2);
      const time = `${median(values).toFixed(1)} s (${values.map((value) => value.toFixed(1))})`;
      console.log(`${label}: ${time}${label === "backup" ? "" : `; a backup takes ${ratio}×`}`);
    }
  },
);
