import { readdirSync, readFileSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import {
  BUSYBOX,
  type NetworkCluster,
  type NetworkMachine,
  startNetworkCluster,
} from "../network/cluster.js";
import { untilRunIn } from "../observe.js";
import { doctorClears, doctorNames } from "../operations/support.js";
import { run } from "../run.js";
import { canBackUp, passwordFile, S3_CREDENTIALS } from "./support.js";

/** The dump fails, or waits, while its volume has a file of that name. */
const DUMP =
  "echo dump; while [ -e /dumped/wait ]; do sleep 0.1; done; ! ls /dumped/fail 2>/dev/null";
const service = (volumes: string[]) => ({
  image: BUSYBOX,
  init: true,
  command: "sleep 100000",
  volumes,
  "x-flotilla": { machine: "n2" },
});

describe.runIf(canBackUp)("backups of a worker's data", { timeout: 300_000 }, () => {
  let cluster: NetworkCluster;
  let n1: NetworkMachine;
  let n2: NetworkMachine;
  let storage: string;
  let repository: string;
  let password: string;
  let hostPath: string;

  const on = (name: string, script: string) => untilRunIn(cluster.api, `app-${name}@1`, script);
  const configure = (location: string, ...args: string[]) =>
    cluster.flotilla("backup", "configure", location, "--password-file", password, ...args);
  const failure = async (result: ReturnType<NetworkCluster["flotilla"]>) => {
    const { code, stderr } = await result;
    expect(code, stderr).toBe(1);
    expect(stderr.match(/^flotilla: /gm)).toHaveLength(1);
    return stderr.slice(stderr.indexOf("flotilla: "));
  };
  const pidOf = async (name: string) =>
    (await cluster.api.states()).find((one) => one.name === `app-${name}@1.service`)?.mainPid;
  const findSnapshots = () => `find ${n2.data}/volumes/.pool/ -path '*/backup/*' -name file`;
  const leftovers = async () => [
    ...readdirSync(join(repository, "locks")),
    ...(await n2.exec("sh", "-c", findSnapshots())).stdout.split("\n").filter(Boolean),
  ];
  /** Starts a backup, and returns once its restic on n2 has a lock and waits for the dump. */
  async function stuckBackup() {
    await on("dumped", "touch /dumped/wait");
    const result = cluster.flotilla("backup", "run");
    const pid = await waitFor("restic", async () => {
      const { stdout } = await n2.exec("pgrep", "-f", "^restic .*--stdin-filename dump");
      return readdirSync(join(repository, "locks")).length > 0 && stdout.trim();
    });
    return { result, pid };
  }

  beforeAll(async () => {
    // The machines' mount namespaces begin as copies of this one.
    storage = (await run("mktemp", ["-d"])).stdout.trim();
    await run("mount", ["-t", "tmpfs", "-o", "size=48m", "tmpfs", storage]);
    repository = join(storage, "repository");
    cluster = await startNetworkCluster({
      machines: 2,
      workers: 1,
      prepare: ({ env }) => Object.assign(env, S3_CREDENTIALS),
    });
    [n1, n2] = cluster.machines;
    password = passwordFile(cluster);
    // Paths below /tmp do not count as data.
    hostPath = "/mnt/data";
    await n2.exec("mount", "-t", "tmpfs", "tmpfs", "/mnt");
    // This has room for the smallest pool, which then cannot grow.
    await n2.exec(
      "mount",
      "--mkdir",
      "-t",
      "tmpfs",
      "-o",
      "size=800m",
      "tmpfs",
      `${n2.data}/volumes`,
    );
    await cluster.loadBusybox();
    const project = shellProject(cluster, "app", {
      services: {
        pooled: service(["pooled:/pooled"]),
        plain: service(["pooled:/pooled:ro", "plain:/plain", `${hostPath}:/host`]),
        dumped: service(["dumped:/dumped"]),
      },
      volumes: {
        pooled: { "x-flotilla": { snapshots: true } },
        plain: { "x-flotilla": { backup: "stop" } },
        dumped: { "x-flotilla": { backup: { method: "dump", command: DUMP } } },
      },
    });
    await project.ok("flotilla compose up -d");
    await on("pooled", "echo one >/pooled/file");
    await on(
      "plain",
      "echo one | tee /plain/file /host/file; chown 70:71 /plain; chmod 750 /plain",
    );
  }, 300_000);

  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]();
    await run("umount", [storage]);
    rmSync(storage, { recursive: true });
  });

  it("refuses a repository that is unreachable, or that a machine does not see", async () => {
    await doctorNames(cluster.api, "no-backups");
    const unreachable = configure(`s3:http://${cluster.client.ip}:9/backups`);
    expect(await failure(unreachable)).toMatch(/cannot reach repository .* connection refused/);
    expect(await failure(configure("/run/only-here"))).toMatch(
      /n2: there is no repository.*same mounted storage/s,
    );
    expect((await cluster.api.backups.status()).settings).toBeUndefined();
  });

  it("backs up on its schedule, and stops only the service without snapshots or a dump", async () => {
    const pids = () => Promise.all(["pooled", "dumped", "plain"].map(pidOf));
    const before = await pids();
    expect((await configure(repository, "--schedule=*:*:*")).stdout).toMatch(
      /app_plain\s+n2\s+.*a short STOP of app-plain-1/,
    );
    await waitFor("a backup", async () =>
      (await cluster.api.backups.status()).items.every((one) => one.lastBackupAt),
    );
    const daily = ["--schedule=daily", "--keep=last=2", "--accept=shorter-retention"];
    await waitFor(
      "a daily schedule",
      async () => (await configure(repository, ...daily)).code === 0,
    );
    await on("plain", "true");
    expect((await pids()).map((pid, i) => pid === before[i])).toEqual([true, true, false]);
    expect(await cluster.ok("backup", "dump", "app_dumped")).toBe("dump\n");
    const wrong = [
      "backup",
      "configure",
      repository,
      "--password-file",
      passwordFile(cluster, "wrong"),
    ];
    expect(await failure(cluster.flotilla(...wrong))).toContain("wrong password");
  });

  it("restores a project in place or under another name, and keeps what it replaces", async () => {
    await on("pooled", "echo two >/pooled/file");
    await on("plain", "echo two | tee /plain/file /host/file");
    await cluster.ok("backup", "restore", "app_plain", "--as", "copy");
    expect(
      await failure(cluster.flotilla("backup", "restore", "app_plain", "--as", "copy")),
    ).toContain("exists already");
    expect(await on("plain", "cat /plain/file")).toBe("two\n");
    await cluster.ok(
      "backup",
      "restore",
      "--project",
      "app",
      "--accept",
      "not-restored:app_dumped",
    );
    expect(await on("pooled", "cat /pooled/file")).toBe("one\n");
    expect(await on("plain", "cat /plain/file /host/file; stat -c '%u:%g %a' /plain")).toBe(
      "one\none\n70:71 750\n",
    );
    expect((await n2.exec("sh", "-c", `cat ${hostPath}.before-restore-*/file`)).stdout).toBe(
      "two\n",
    );
    const volumes = await cluster.api.volumes.list();
    const orphan = volumes.find(({ name, state }) => name === "app_plain" && state === "orphaned");
    expect((await n2.exec("cat", `${n2.data}/volumes/app_plain/${orphan.id}/file`)).stdout).toBe(
      "two\n",
    );
    const copy = volumes.find(({ name }) => name === "copy");
    const home = cluster.machines.find(({ id }) => id === copy.machine);
    expect((await home.exec("cat", `${home.data}/volumes/copy/${copy.id}/file`)).stdout).toBe(
      "one\n",
    );
    await cluster.ok("volume", "rm", "copy");
  });

  it("saves no dump whose command fails, and reports the backup as partial", async () => {
    await on("dumped", "touch /dumped/fail");
    expect(await failure(cluster.flotilla("backup", "run"))).toMatch(
      /partial: cannot back up app_dumped: .*exited with status 1/,
    );
    await doctorNames(cluster.api, "backup-partial", "app_dumped");
    expect(await cluster.ok("backup", "dump", "app_dumped")).toBe("dump\n");
    await on("dumped", "rm /dumped/fail");
  });

  it("fails clearly on a full repository", async () => {
    await on("pooled", "head -c 4000000 /dev/urandom >/pooled/large");
    const { bavail, bsize } = statfsSync(storage);
    writeFileSync(join(storage, "filler"), Buffer.alloc(bavail * bsize - 1_000_000));
    expect(await failure(cluster.flotilla("backup", "run"))).toMatch(
      /out of space .* no space left/,
    );
    rmSync(join(storage, "filler"));
    expect(await leftovers()).toEqual([]);
  });

  it("fails clearly on a full pool", async () => {
    await on("pooled", "head -c 400000000 /dev/zero >/pooled/filler || sync");
    const message = await failure(cluster.flotilla("backup", "run"));
    expect(message).toMatch(/cannot back up app_pooled: the snapshot pool has \d+ MiB left/);
    expect(await on("pooled", "rm /pooled/filler; sync; cat /pooled/file")).toBe("one\n");
    // btrfs frees the space only with a later commit.
    const { volumes } = cluster.api;
    const { id } = await waitFor("room in the pool", async () => {
      await on("pooled", "sync");
      return volumes.createSnapshot("app_pooled");
    });
    await volumes.removeSnapshot(id);
  });

  it("survives SIGKILL of restic, of the worker's daemon and of the manager's", async () => {
    const first = await stuckBackup();
    await n2.exec("kill", "-KILL", first.pid);
    expect(await failure(first.result)).toContain("restic was killed by SIGKILL");
    expect(await leftovers()).toEqual([]);

    await on("dumped", "rm /dumped/wait");

    // The snapshot is taken while the service `plain` is stopped.
    const second = cluster.flotilla("backup", "run");
    const script = `until ${findSnapshots()} | grep .; do sleep 0.02; done`;
    const seen = n2.exec("timeout", "100", "sh", "-c", script);
    const earlier = await Promise.race([seen, second]);
    expect(earlier, earlier.stderr).toMatchObject({ stdout: expect.stringContaining(".pool") });
    await n2.restartDaemon("SIGKILL");
    expect(await failure(second)).toContain("lost the connection to machine n2");
    await waitFor(
      "the snapshot to go",
      async () => (await n2.exec("sh", "-c", findSnapshots())).stdout === "",
    );
    await on("plain", "true");

    const third = await stuckBackup();
    await n1.restartDaemon("SIGKILL");
    await failure(third.result);
    await waitFor("the finding", async () => {
      const { findings } = await cluster.api.doctor();
      return findings.some(({ what }) => what.includes("flotillad on n1 stopped"));
    });
    await on("dumped", "rm /dumped/wait");
  });

  it("still has its data and intact backups, and detects damage", async () => {
    await waitFor("a backup", async () => (await cluster.flotilla("backup", "run")).code === 0);
    await doctorClears(cluster.api, "backup-failed", "backup-partial", "backup-prune-failed");
    expect(await leftovers()).toEqual([]);
    expect(await on("plain", "cat /plain/file")).toBe("one\n");
    await cluster.ok("backup", "verify");
    const packs = readdirSync(join(repository, "data"), { recursive: true }).filter(
      (name) => name.length > 60,
    );
    const pack = join(repository, "data", packs[0]);
    writeFileSync(pack, readFileSync(pack).reverse());
    await failure(cluster.flotilla("backup", "verify"));
    await doctorNames(cluster.api, "backup-verify-failed");
  });
});
