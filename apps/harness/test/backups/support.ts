import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { installedBuilds, newestPath } from "../../../../scripts/tested-programs.mjs";
import { RealProcess } from "../../src/index.js";
import { canRunNetworkCluster, type NetworkCluster } from "../network/cluster.js";

const RCLONE = newestPath("rclone");
const has = (program: string) => spawnSync("sh", ["-c", `command -v ${program}`]).status === 0;

export const canBackUp = canRunNetworkCluster && has("restic") && has("mkfs.btrfs");
export const hasS3 = existsSync(RCLONE);
if (!canBackUp || !hasS3) console.warn("skipped: needs restic, btrfs-progs and rclone");

/** The oldest and the newest tested restic. Each has the PATH that selects it. */
export const RESTICS = installedBuilds("restic").map(({ version, PATH }) => ({
  restic: `restic ${version}`,
  PATH,
}));

/** Mounts that let a container run the machine's programs. */
export const HOST_PROGRAMS = ["/usr", "/lib", ...(process.arch === "x64" ? ["/lib64"] : [])].map(
  (path) => `${path}:${path}:ro`,
);

/** Without credentials, restic would ask a cloud's metadata service. */
export const S3_CREDENTIALS = {
  AWS_ACCESS_KEY_ID: "flotilla",
  AWS_SECRET_ACCESS_KEY: "s3-secret-key",
};

/** Writes a password file that all machines see. */
export function passwordFile({ root }: NetworkCluster, password = "correct horse"): string {
  const file = join(mkdtempSync(join(root, "password-")), "password");
  writeFileSync(file, `${password}\n`);
  return file;
}

/** Counts the snapshots that have only an access state. Takes the arguments of `backup configure`. */
export function savedAccess([location, ...password]: string[]): number {
  const args = ["-r", location, ...password, "snapshots", "--json", "--no-lock", "--no-cache"];
  const snapshots = JSON.parse(execFileSync("restic", args, { encoding: "utf8" }));
  return snapshots.filter(({ tags }) => tags.some((tag) => /^lineage=.*\/access$/.test(tag)))
    .length;
}

/** Serves S3 on the cluster's client host. */
export async function startS3(cluster: NetworkCluster) {
  const directory = mkdtempSync(join(cluster.root, "s3-"));
  const address = `${cluster.client.ip}:9000`;
  const [command, ...enter] = cluster.client.enter;
  const key = Object.values(S3_CREDENTIALS).join(",");
  const server = new RealProcess({
    command,
    args: [...enter, RCLONE, "serve", "s3", "--addr", address, "--auth-key", key, directory],
    log: `${directory}.log`,
    env: { RCLONE_CONFIG: "/dev/null" },
  });
  await waitFor("the S3 server", () => server.output().includes(address));
  return { location: `s3:http://${address}/backups`, server };
}

/** Returns a script that prints the counters of a process, which include those of its finished children. */
export const printUsage = (pid: string) => `cat /proc/${pid}/stat /proc/${pid}/io`;

/** Reads that output. The bytes are those of all system calls, so they include pipes and cached files. */
export function parseUsage(output: string) {
  const ticks = output.slice(output.lastIndexOf(")")).split(" ").slice(12, 16);
  const counter = (name: string) => Number(new RegExp(`^${name}: (\\d+)`, "m").exec(output)[1]);
  return {
    cpuSeconds: ticks.reduce((sum, count) => sum + Number(count), 0) / 100,
    readBytes: counter("rchar"),
    writtenBytes: counter("wchar"),
  };
}

/** Runs a backup, and returns what it has cost the first machine's daemon and its programs. */
export async function costOfBackup(cluster: NetworkCluster) {
  const script = printUsage(`${cluster.machines[0].daemonPid}`);
  const usage = () => parseUsage(execFileSync("sh", ["-c", script], { encoding: "utf8" }));
  const before = usage();
  const start = performance.now();
  await cluster.api.backups.run();
  const seconds = (performance.now() - start) / 1_000;
  const after = usage();
  const differences = Object.keys(after).map((name) => [name, after[name] - before[name]]);
  return { seconds, ...Object.fromEntries(differences) };
}

/** Waits until a backup trusts the times of the files that were just written. */
export async function settleFiles(): Promise<void> {
  const settledAt = Date.now() + 2_100;
  await waitFor("the files' times to be old", () => Date.now() > settledAt);
}
