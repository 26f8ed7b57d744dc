import { readdirSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import {
  BUSYBOX,
  type NetworkCluster,
  type NetworkMachine,
  startNetworkCluster,
} from "../network/cluster.js";
import { untilRunIn } from "../observe.js";
import { canBackUp, HOST_PROGRAMS, passwordFile, RESTICS } from "./support.js";

const [MMAP, CLOCK_GETTIME] = process.arch === "arm64" ? [222, 113] : [9, 228];
/** Keeps the time in a mapped file. After SIGTERM, it copies that file to an ordinary one. */
const MAPPER = `open F, "+>", "/data/mapped"; truncate F, 4096; unlink "/data/at-stop";
my $page = syscall ${MMAP}, 0, 4096, 3, 1, fileno F, 0; $SIG{TERM} = sub { $stop = 1 };
until ($stop) { syscall ${CLOCK_GETTIME}, 0, $page; select undef, undef, undef, 0.02 }
exec "/bin/cp", "/data/mapped", "/data/at-stop"`;
/** Looks like a server that keeps its data in memory and cannot be asked to save it, so backups stop it. */
const UNSAVED = `printf "#!/bin/sh\\nsleep 100000; exit" >/dragonfly; chmod +x /dragonfly; /dragonfly`;
const STOPPED = { "x-flotilla": { backup: "stop" } };
const sleeper = (...volumes: string[]) => ({
  image: BUSYBOX,
  init: true,
  command: "sleep 100000",
  volumes,
  "x-flotilla": { machine: "n2" },
});

describe.runIf(canBackUp).each(RESTICS)(
  "backups with $restic",
  { timeout: 600_000 },
  ({ PATH }) => {
    let cluster: NetworkCluster;
    let n2: NetworkMachine;
    let repository: string;
    const deployed: ReturnType<typeof shellProject>[] = [];

    async function up(name: string, model: object) {
      const project = shellProject(cluster, name, model);
      deployed.push(project);
      await project.ok("flotilla compose up -d");
    }
    async function onHost(script: string) {
      const { code, stdout, stderr } = await n2.exec("sh", "-ec", script);
      expect(code, stderr).toBe(0);
      return stdout;
    }
    const inside = (unit: string, script: string) => untilRunIn(cluster.api, unit, script);
    async function pathOf(volume: string) {
      const { id } = await waitFor(volume, async () =>
        (await cluster.api.volumes.list()).find(
          ({ name, state }) => name === volume && state === "ready",
        ),
      );
      return join(n2.data, "volumes", volume, id);
    }

    function configure() {
      const settings = ["--password-file", passwordFile(cluster), "--schedule=2099-01-01"];
      return cluster.ok("backup", "configure", repository, ...settings);
    }

    beforeAll(async () => {
      cluster = await startNetworkCluster({
        machines: 2,
        workers: 1,
        prepare: ({ env }) => Object.assign(env, { PATH }),
      });
      n2 = cluster.machines[1];
      repository = join(cluster.root, "repository");
      // Paths below /tmp do not count as data.
      await onHost("mount -t tmpfs -o size=290m tmpfs /mnt");
      await cluster.loadBusybox();
      await configure();
    }, 600_000);

    afterEach(async () => {
      for (const project of deployed.splice(0).reverse())
        await project.ok("flotilla compose down -v");
    }, 300_000);

    afterAll(() => cluster?.[Symbol.asyncDispose]());

    it("saves a mapped file as it is when its service has stopped", async () => {
      const mapper = (data: string) => ({
        ...sleeper(),
        volumes: [
          {
            type: data.startsWith("/") ? "bind" : "volume",
            source: data,
            target: "/data",
            ...STOPPED,
          },
          ...HOST_PROGRAMS,
        ],
        command: ["/usr/bin/perl", "-e", MAPPER],
      });
      await onHost("mkdir /mnt/mapped");
      await up("mapped", {
        services: { disk: mapper("data"), memory: mapper("/mnt/mapped") },
        volumes: { data: {} },
      });
      await waitFor("the files", async () =>
        onHost(`ls ${await pathOf("mapped_data")}/mapped /mnt/mapped/mapped`),
      );
      await cluster.ok("backup", "run");
      await cluster.ok("backup", "restore", "mapped_data", "--as", "copy", "--machine", "n2");
      await onHost(`cd ${await pathOf("copy")}; cmp mapped at-stop`);
      await cluster.ok("volume", "rm", "copy");
      const restic = `restic --no-cache -r ${repository} --password-file ${passwordFile(cluster)}`;
      await onHost(
        `${restic} restore latest --tag path=/mnt/mapped --target /run/out; cd /run/out/data; cmp mapped at-stop`,
      );
    });

    it("fails a dump whose pipeline fails, and keeps the good one", async () => {
      const backup = { method: "dump", command: "cat /data/rows | gzip" };
      await up("piped", {
        services: { db: sleeper("data:/data") },
        volumes: { data: { "x-flotilla": { backup } } },
      });
      await inside("piped-db@1", "echo row >/data/rows");
      await cluster.ok("backup", "run");
      const good = await cluster.ok("backup", "dump", "piped_data");
      await inside("piped-db@1", "rm /data/rows");
      expect(await cluster.flotilla("backup", "run")).toMatchObject({
        code: 1,
        stderr: expect.stringMatching(
          /cannot back up piped_data: .*exited with status 1.*No such file/,
        ),
      });
      expect(await cluster.ok("backup", "dump", "piped_data")).toBe(good);
    });

    it("stops one replica at a time, and reports the whole pause", async () => {
      // Each replica records when it can serve: it needs 2 s to start, and 3 s to shut down.
      const log = (event: string) => `echo $(cut -d" " -f1 /proc/uptime) ${event} >>/data/events`;
      const script = `rm -f /ready; trap '${log("down")}; sleep 3; exit' TERM; sleep 2; ${log("up")}; ${UNSAVED} & sleep 0.5; touch /ready; wait`;
      await up("replicas", {
        services: {
          app: {
            image: BUSYBOX,
            command: ["sh", "-c", script],
            healthcheck: { test: ["CMD", "ls", "/ready"], interval: "1s", start_period: "5m" },
            volumes: ["/data"],
            deploy: { replicas: 3 },
            "x-flotilla": { sticky: true },
          },
        },
      });
      const homes = await waitFor("the replicas' data", async () => {
        const { items } = await cluster.api.backups.status();
        const own = items.filter(({ units }) => units[0]?.startsWith("replicas-"));
        return own.length === 3 && own.map(({ machineName }) => machineName);
      });
      expect(new Set(homes).size).toBe(2);
      const { code, stderr } = await cluster.flotilla("backup", "run");
      expect(code, stderr).toBe(0);
      const events = await waitFor("the replicas", async () => {
        const logs = [1, 2, 3].map((i) => inside(`replicas-app@${i}`, "tail -n +2 /data/events"));
        const all = (await Promise.all(logs)).join("").trim().split("\n");
        all.sort((a, b) => Number.parseFloat(a) - Number.parseFloat(b));
        return all.length === 6 && all.map((line) => line.split(" ")[1]);
      });
      expect(events).toEqual(["down", "up", "down", "up", "down", "up"]);
      const pauses = [...stderr.matchAll(/is back after ([\d.]+) s/g)].map(
        ([, seconds]) => Number(seconds) >= 5,
      );
      expect(pauses).toEqual([true, true, true]);
    });

    it("restores a path that is a mount point, or has one, on its own disks", async () => {
      await onHost(
        "for one in disk outer/inner; do mount --mkdir -t tmpfs -o size=8m tmpfs /mnt/$one; done",
      );
      await up("mounted", {
        services: {
          app: sleeper("/mnt/disk:/disk", "/mnt/outer:/outer", "/mnt/outer/inner:/inner"),
        },
      });
      const files = "/disk/file /outer/file /inner/file";
      await inside("mounted-app@1", `echo one | tee ${files}; chown 70:71 /disk`);
      await cluster.ok("backup", "run");
      await inside("mounted-app@1", `echo two | tee ${files} /disk/later; chown 0:0 /disk`);
      const output = await cluster.ok("backup", "restore", "--project", "mounted");
      expect(await inside("mounted-app@1", `cat ${files}; ls /disk; stat -c %u:%g /disk`)).toBe(
        "one\none\none\nfile\n70:71\n",
      );
      const asides = output.match(/\/mnt\S+before-restore-\w+/g);
      expect(
        await onHost(
          `mountpoint -q /mnt/outer/inner; cat ${asides.map((one) => `${one}/file`).join(" ")}`,
        ),
      ).toBe("two\ntwo\ntwo\n");

      // The kept files are not saved, and a restore that does not fit changes nothing.
      await inside("mounted-app@1", "head -c 5000000 /dev/urandom >/disk/large");
      await cluster.ok("backup", "run");
      const before = await onHost("find /mnt/disk | sort");
      expect((await cluster.flotilla("backup", "restore", "/mnt/disk")).stderr).toContain(
        "both must fit",
      );
      expect(await onHost("find /mnt/disk | sort")).toBe(before);

      // After a crash in the middle, nothing starts or is saved until the printed command has run.
      await cluster.ok("stop", "mounted-app@1");
      await onHost(
        "rm -r /mnt/disk/large /mnt/disk/.before-restore-*; touch /mnt/disk/.flotilla-restoring",
      );
      await cluster.ok("start", "--no-block", "mounted-app@1");
      await waitFor("the unit to wait", async () =>
        (await cluster.api.states()).some(({ progress }) => progress?.includes("was interrupted")),
      );
      const { stderr } = await cluster.flotilla("backup", "run");
      await cluster.ok(.../was interrupted \(run flotilla ([^)]*)/.exec(stderr)[1].split(" "));
      expect(await inside("mounted-app@1", "ls -A /disk")).toMatch(
        /^\.before-restore-\w+\nfile\nlarge\n$/,
      );
    });

    it("restores a sparse file with its holes, also if it would not fit without them", async () => {
      await up("sparse", {
        services: { app: sleeper("data:/data", "/mnt/sparse:/small") },
        volumes: { data: {} },
      });
      const files = "'/data/d/[a]*' '/small/d/[a]*'";
      const describeFiles = `for f in ${files}; do stat -c '%u:%g %a %Y' "$f" "$(dirname "$f")"; md5sum "$f"; done; cat /data/d/ab`;
      const before = await inside(
        "sparse-app@1",
        `for f in ${files}; do mkdir -p "$(dirname "$f")"; echo head >"$f"; truncate -s 64M "$f"; echo tail >>"$f"
         chown 70:71 "$f"; chmod 640 "$f"; touch -d 2020-01-02 "$f"; done; echo other >/data/d/ab; ${describeFiles}`,
      );
      await cluster.ok("backup", "run");
      await inside("sparse-app@1", "rm -r /data/d /small/d");
      await cluster.ok("backup", "restore", "sparse_data");
      const blocks = (file: string) => inside("sparse-app@1", `stat -c %b ${file}`).then(Number);
      expect((await blocks("/data/d/?a??")) * 512).toBeLessThan(2 << 20);
      await cluster.ok("backup", "restore", "/mnt/sparse");
      expect((await blocks("/small/d/?a??")) * 512).toBeLessThan(2 << 20);
      expect(await inside("sparse-app@1", describeFiles)).toBe(before);
    });

    it("restores a project without the volume of another that it mounts", async () => {
      await up("shop_db", { services: { db: sleeper("data:/data") }, volumes: { data: {} } });
      await up("shop", {
        services: { web: sleeper("own:/own", "shop_db_data:/theirs") },
        volumes: { own: {}, shop_db_data: { external: true } },
      });
      await inside("shop-web@1", "echo one | tee /own/file /theirs/file");
      await cluster.ok("backup", "run");
      await inside("shop-web@1", "echo two | tee /own/file /theirs/file");
      const output = await cluster.ok("backup", "restore", "--project", "shop");
      await cluster.ok(.../; flotilla (.*) deletes it/.exec(output)[1].split(" "));
      expect(await inside("shop-web@1", "cat /own/file /theirs/file")).toBe("one\ntwo\n");
    });

    it("knows its earlier backups after it was turned off and on", async () => {
      await cluster.ok("backup", "run");
      const last = async () => (await cluster.api.backups.status()).items[0].lastBackupAt;
      const before = await last();
      await cluster.ok("backup", "disable");
      await configure();
      expect(await last()).toBe(before);
    });

    it("removes the lock of a killed restic, and spares the process that has its PID now", async () => {
      const backup = {
        method: "dump",
        command: "echo dump; while [ ! -e /data/go ]; do sleep 0.1; done",
      };
      await up("locked", {
        services: { db: sleeper("data:/data") },
        volumes: { data: { "x-flotilla": { backup } } },
      });
      await inside("locked-db@1", "true");
      const locks = () => readdirSync(join(repository, "locks"));
      const first = cluster.flotilla("backup", "run");
      const pid = await waitFor("restic with its lock", async () => {
        const found = await onHost("pgrep -f '^restic .*--stdin-filename dump'");
        return locks().length === 1 && Number(found);
      });
      expect(await onHost(`cat /proc/${pid}/oom_score_adj`).then(Number)).toBeGreaterThanOrEqual(
        500,
      );
      await n2.endDaemon("SIGKILL");
      await first;
      await waitFor("another process with that PID", () =>
        onHost(
          `echo ${pid - 1} >/proc/sys/kernel/ns_last_pid; sleep 100000 >/dev/null 2>&1 & [ $! = ${pid} ]; echo found`,
        ),
      );
      n2.start();
      await n2.printed(/node is up/);
      await inside("locked-db@1", "touch /data/go");
      await cluster.ok("backup", "run");
      expect(await onHost(`cat /proc/${pid}/comm`)).toBe("sleep\n");
      expect(locks()).toEqual([]);
    });
  },
);
