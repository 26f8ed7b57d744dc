import { existsSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { SLOWLY } from "../standby/support.js";
import { canBackUp, costOfBackup, HOST_PROGRAMS, passwordFile, settleFiles } from "./support.js";

const hasPrograms = ["sqlite3", "redis-server"].every((name) => existsSync(`/usr/bin/${name}`));
if (!hasPrograms) console.warn("skipped: needs sqlite3 and redis-server");

/** Receives files under temporary names, as rsync does, while the file `go` exists. */
const RECEIVER = `for ($n = 0; -e "go" && $n < 60000; $n++) { open F, ">.$n.part"; print F "photo"; close F;
  select undef, undef, undef, 0.01; rename ".$n.part", ($n % 50) . ".jpg" }`;
const sleeper = (...volumes) => script("exec sleep 100000", { volumes });

describe.runIf(canBackUp && hasPrograms)(
  "captures on a server with other work",
  { timeout: 600_000 },
  () => {
    let cluster: NetworkCluster;
    const deployed = [];

    async function up(name: string, model: object) {
      const project = shellProject(cluster, name, model);
      deployed.push(project);
      await project.ok("flotilla compose up -d");
      return project;
    }
    async function onHost(text: string) {
      const { code, stdout, stderr } = await cluster.machines[0].exec("sh", "-ec", text);
      expect(code, stderr).toBe(0);
      return stdout;
    }
    const isComplete = async () => (await cluster.api.backups.list()).at(-1).complete;

    beforeAll(async () => {
      cluster = await startNetworkCluster({ machines: 1, flags: ["--ingress=false"] });
      // Paths below /tmp do not count as data.
      await onHost(`mkdir ${cluster.root}/mnt; mount --bind ${cluster.root}/mnt /mnt`);
      await cluster.loadBusybox();
      const settings = [
        "--password-file",
        passwordFile(cluster),
        "--schedule=2099-01-01",
        "--keep=last=99",
      ];
      await cluster.ok("backup", "configure", join(cluster.root, "repository"), ...settings);
    }, 600_000);

    afterEach(async () => {
      for (const project of deployed.splice(0)) await project.ok("flotilla compose down -v -t 1");
      await onHost("rm -rf /mnt/*");
    }, 300_000);
    afterAll(() => cluster?.[Symbol.asyncDispose]());

    it("lists a backup as complete exactly if it succeeds, while a path comes and goes", async () => {
      await onHost("mkdir /mnt/old; echo data >/mnt/old/file");
      const project = await up("old", { services: { app: sleeper("/mnt/old:/data") } });
      await cluster.ok("backup", "run");
      await project.ok("flotilla compose down -t 1");

      await onHost("rm -r /mnt/old");
      expect((await cluster.flotilla("backup", "run")).stderr).toContain("is missing or empty");
      expect(await isComplete()).toBe(true);

      // Once a container mounts the path again, its absence is a failure.
      await onHost("mkdir /mnt/old; echo data >/mnt/old/file");
      await project.ok("flotilla compose up -d");
      await onHost("rm -r /mnt/old");
      expect((await cluster.flotilla("backup", "run")).code).toBe(1);
      expect(await isComplete()).toBe(false);
    });

    it("skips a project that is removed meanwhile", async () => {
      const before = "touch /gate/reached; until [ -e /gate/open ]; do sleep 0.1; done";
      await onHost(`mkdir ${cluster.root}/gate`);
      const gate = {
        type: "bind",
        source: `${cluster.root}/gate`,
        target: "/gate",
        "x-flotilla": { backup: false },
      };
      await up("kept", {
        services: { app: sleeper("data:/data", gate) },
        volumes: { data: { "x-flotilla": { backup: { before } } } },
      });
      const removed = await up("removed", {
        services: { app: sleeper("data:/data") },
        volumes: { data: {} },
      });
      const backup = cluster.flotilla("backup", "run");
      await waitFor("the first item", () => existsSync(`${cluster.root}/gate/reached`), SLOWLY);
      await removed.ok("flotilla compose down -v -t 1");
      await onHost(`touch ${cluster.root}/gate/open`);
      expect(await backup).toMatchObject({
        code: 0,
        stderr: expect.stringContaining("skipped removed_data"),
      });
      expect(await isComplete()).toBe(true);
    });

    it("neither reads nor writes unchanged files", async () => {
      await onHost("mkdir /mnt/photos; cd /mnt/photos; head -c 50M /dev/urandom | split -b 1M");
      await up("photos", { services: { app: sleeper("/mnt/photos:/upload") } });
      await settleFiles();
      const [first, second] = [await costOfBackup(cluster), await costOfBackup(cluster)];
      expect(first.readBytes).toBeGreaterThan(50 << 20);
      expect(second.readBytes + second.writtenBytes).toBeLessThan(20 << 20);
    });

    it("saves a folder in which a program of the machine renames files", async () => {
      await onHost("mkdir /mnt/media; touch /mnt/media/go");
      const project = await up("library", {
        services: { app: sleeper("config:/config", "/mnt/media:/media") },
        volumes: { config: {} },
      });
      await onHost(`cd /mnt/media; perl -e '${RECEIVER}' >/dev/null 2>&1 &`);
      await waitFor("all files", () => onHost("ls /mnt/media/49.jpg"));
      await project
        .ok("flotilla backup run && flotilla compose up --checkpoint")
        .finally(() => onHost("rm /mnt/media/go"));
      await onHost("rm /mnt/media/*.jpg");
      await cluster.ok("backup", "restore", "/mnt/media");
      expect(await onHost("cat /mnt/media/*.jpg")).toBe("photo".repeat(50));
    });

    it("calls a backup partial while a container has the log of a SQLite file", async () => {
      await onHost("sqlite3 /mnt/app.db 'PRAGMA journal_mode=WAL; CREATE TABLE t (n)'");
      const project = await up("notes", {
        services: { app: sleeper("/mnt/app.db:/app.db", ...HOST_PROGRAMS) },
      });
      const sqlite = (words: string) =>
        project.run(`flotilla compose exec -T app /usr/bin/sqlite3 /app.db ${words}`);
      // Like an application that does not handle SIGTERM, it never closes the database.
      await sqlite(
        `'INSERT INTO t SELECT value FROM generate_series(1, 100)' '.shell kill -9 $PPID'`,
      );
      for (const capture of ["backup run", "compose up --checkpoint"]) {
        const result = await project.run(`flotilla ${capture}`);
        expect(result).toMatchObject({
          code: 1,
          stderr: expect.stringContaining("are in /app.db-wal"),
        });
      }
      expect(await isComplete()).toBe(false);

      await waitFor(
        "a clean exit",
        async () => (await sqlite("'SELECT count(*) FROM t'")).code === 0,
        SLOWLY,
      );
      await cluster.ok("backup", "run");
      expect(await isComplete()).toBe(true);
      await onHost("sqlite3 /mnt/app.db 'DELETE FROM t'");
      await sqlite("'INSERT INTO t VALUES (0)' '.shell kill -9 $PPID'");
      expect((await project.run("flotilla backup run")).code).toBe(1);

      const refused = await cluster.flotilla("backup", "restore", "/mnt/app.db");
      expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining("is partial") });
      await cluster.ok(
        "backup",
        "restore",
        "/mnt/app.db",
        "--backup",
        /--backup (\w+)/.exec(refused.stderr)[1],
      );
      const count = () => sqlite("'SELECT count(*) FROM t'");
      await waitFor("the container to run", async () => (await count()).code === 0, SLOWLY);
      expect(
        await onHost("sqlite3 /mnt/app.db.before-restore-???????????????? 'SELECT n FROM t'"),
      ).toBe("0\n");
      expect(await onHost("sqlite3 /mnt/app.db 'SELECT count(*) FROM t'")).toBe("100\n");
    });

    it("prints where the restore of a volume has moved a container's log", async () => {
      const model = (...mounts) => ({
        services: { app: sleeper(...mounts, ...HOST_PROGRAMS) },
        volumes: { data: {} },
      });
      const sqlite = "flotilla compose exec -T app /usr/bin/sqlite3";
      const project = await up("diary", model("data:/data"));
      await project.ok(`${sqlite} /data/app.db 'PRAGMA journal_mode=WAL; CREATE TABLE t (n)'`);
      await cluster.ok("backup", "run");

      const volume = { subpath: "app.db" };
      await up("diary", model({ type: "volume", source: "data", target: "/app.db", volume }));
      await project.run(`${sqlite} /app.db 'INSERT INTO t VALUES (0)' '.shell kill -9 $PPID'`);
      const { stdout, stderr } = await cluster.flotilla("backup", "restore", "diary_data");
      expect(stdout).toContain("an orphaned copy of diary_data");
      const [, kept] = /journals of diary_data to (\S+) on n1/.exec(stderr) ?? [];
      expect(await onHost(`ls ${kept}/*`)).toContain("app.db-wal");
    });

    it("takes a checkpoint although the Redis of another project does not answer", async () => {
      const project = await up("shop", {
        services: { app: sleeper("data:/data") },
        volumes: { data: {} },
      });
      const stalled =
        "(until /usr/bin/redis-cli client pause 300000; do sleep 0.1; done) & exec /usr/bin/redis-server";
      await up("other", {
        services: {
          cache: script(stalled, { volumes: ["/data", ...HOST_PROGRAMS], deploy: { replicas: 3 } }),
        },
      });
      await project.ok("flotilla compose up --checkpoint");
      expect((await cluster.api.projects.revisions("shop")).some((one) => one.checkpoint)).toBe(
        true,
      );
    });
  },
);
