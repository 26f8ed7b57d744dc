import { type ChildProcess, execFile, execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { waitFor } from "@flotilla/test-support";
import { canChangeUser, canCreateCgroups } from "@flotilla/test-support/abilities";
import { byDepth } from "@flotilla/test-support/campaign";
import { afterAll, describe, expect, it, onTestFinished } from "vitest";
import { startBackupMachine } from "../../../../../test/support/backup-machine.js";
import { canCopyLive, LiveCopy } from "../../../volumes/index.js";
import { freezeCgroups } from "../../../volumes/snapshots/freezer.js";

/** Each fifth capture is a checkpoint. */
const CAPTURES = Number(process.env["CAPTURES"] ?? byDepth({ small: 5, full: 50 }));
const NOBODY = 65_534;
const root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "flotilla-databases-")));
fs.chmodSync(root, 0o755);
afterAll(() => execFileSync("rm", ["-rf", root]));
const cgroups = /^\S+ (\S+) cgroup2 /m.exec(fs.readFileSync("/proc/self/mounts", "utf8"))?.[1];
const canCapture = canChangeUser && canCreateCgroups && !!cgroups && (await canCopyLive(root));
const postgres = spawnSync("sh", ["-c", "ls -d /usr/lib/postgresql/*/bin | tail -1"]).stdout;
const env = { PATH: `${`${postgres}`.trim()}:${process.env["PATH"]}:/usr/sbin`, LC_ALL: "C" };
const has = (program: string) =>
  spawnSync("sh", ["-c", `command -v ${program}`], { env }).status === 0;

/** Scripts get the data's directory as $D, and one for sockets as $S. */
interface Database {
  readonly program: string;
  readonly init?: string;
  readonly server?: string;
  /** Reads statements, and prints each result at once. */
  readonly client: string;
  readonly schema: string;
  /** Statements that make the database write out its pages, so that captures meet that too. */
  readonly checkpoint: string;
  /** Fails unless the files are sound. */
  readonly check: string;
}

const TABLE = `CREATE TABLE t (id int PRIMARY KEY, n int, pad varchar(2000)); CREATE INDEX by_n ON t (n);`;
const MARIADB = `--no-defaults --datadir=$D --innodb-log-file-size=4M --innodb-buffer-pool-size=8M
  --innodb-fast-shutdown=2 --innodb-stats-persistent=0`.replace(/\s+/g, " ");
const sqlite = (settings: string): Database => ({
  program: "sqlite3",
  client: `exec sqlite3 -bail -cmd '.output /dev/null' -cmd '${settings}' -cmd .output $D/db`,
  schema: TABLE,
  checkpoint: "REINDEX;",
  check: `test "$(sqlite3 $D/db 'PRAGMA integrity_check')" = ok`,
});
const DATABASES: Record<string, Database> = {
  PostgreSQL: {
    program: "initdb",
    init: "initdb -D $D -U test --auth=trust --no-sync --data-checksums --wal-segsize=1",
    server:
      "exec postgres -D $D -k $S -c listen_addresses= -c shared_buffers=1MB -c max_wal_size=4MB -c min_wal_size=2MB -c recovery_init_sync_method=syncfs",
    client: "exec psql -h $S -U test -qAt -v ON_ERROR_STOP=1 postgres",
    schema: `${TABLE} CREATE EXTENSION amcheck;`,
    checkpoint: "VACUUM t; CHECKPOINT;",
    check: "pg_amcheck -h $S -U test --heapallindexed --table=t postgres",
  },
  MariaDB: {
    program: "mariadbd",
    init: `mariadb-install-db ${MARIADB} --auth-root-authentication-method=normal --skip-test-db; mkdir $D/app`,
    server: `exec mariadbd ${MARIADB} --socket=$S/socket --pid-file=$S/pid --skip-networking`,
    client: "exec mariadb --no-defaults -S $S/socket -u root -N --unbuffered app",
    schema: TABLE,
    checkpoint: "FLUSH TABLES t FOR EXPORT; UNLOCK TABLES;",
    check: "mariadb-check --no-defaults -S $S/socket -u root --extended app | grep -x 'app.t *OK'",
  },
  "SQLite with a log and mapped files": sqlite(
    "PRAGMA journal_mode=WAL; PRAGMA mmap_size=99999999",
  ),
  "SQLite with a rollback journal": sqlite("PRAGMA cache_size=5"),
};

/** Runs a database's scripts on one directory, as an ordinary user. With `cgroup`, they run in that. */
function instanceAt(database: Database, directory: string, cgroup?: string) {
  const sockets = fs.mkdtempSync(join(root, "s-"));
  for (const path of [directory, sockets]) fs.chownSync(path, NOBODY, NOBODY);
  const options = { cwd: sockets, env: { ...env, D: directory, S: sockets } };
  const asNobody = (script: string) => [
    ...["-ec", `${cgroup ? `echo $$ >${cgroup}/cgroup.procs; ` : ""}exec "$@"`, "sh"],
    ...["setpriv", `--reuid=${NOBODY}`, `--regid=${NOBODY}`, "--clear-groups", "sh", "-ec", script],
  ];
  const children: ChildProcess[] = [];
  const run = (script: string) => promisify(execFile)("sh", asNobody(script), options);
  const query = async (sql: string) =>
    (await run(`echo '${sql}' | (${database.client})`)).stdout.trim().split(/\s|\|/).map(Number);
  function start(script: string, stdio: "pipe" | "ignore") {
    const child = spawn("sh", asNobody(script), { ...options, stdio: [stdio, stdio, "ignore"] });
    children.push(child);
    return child;
  }
  return {
    run,
    query,
    start,
    async serve() {
      if (database.server) start(database.server, "ignore");
      await waitFor("the database", () => query("SELECT 1;"), {
        timeoutMs: 120_000,
        intervalMs: 200,
      });
    },
    async [Symbol.asyncDispose]() {
      for (const child of children.reverse()) {
        if (child.exitCode !== null || child.signalCode !== null) continue;
        child.kill(database.program === "initdb" ? "SIGQUIT" : "SIGKILL");
        await once(child, "exit");
      }
    },
  };
}

/** Returns a directory for data, and two ways to capture it. Each returns a directory with the result. */
async function capturesOf(cgroup: string) {
  const machine = await startBackupMachine();
  const data = machine.pathOf("data");
  fs.chmodSync(machine.root, 0o755);
  machine.hooks.freeze = async () => {
    machine.hooks.thaw = await freezeCgroups([cgroup]);
  };
  return {
    data,
    backUp: async () => machine.restore((await machine.save()).data),
    async checkpoint() {
      const target = fs.mkdtempSync(join(root, "copy-"));
      await using copy = new LiveCopy(data, target, [], new AbortController().signal);
      await copy.catchUp();
      const thaw = await freezeCgroups([cgroup]);
      await copy.copyLast().finally(thaw);
      await copy.finish();
      return target;
    },
  };
}

describe.runIf(canCapture).each(Object.entries(DATABASES))("%s under load", (_, database) => {
  it.runIf(has(database.program) && has("restic"))(
    `recovers from each of ${CAPTURES} captures with every committed row`,
    { timeout: 3_600_000 },
    async () => {
      const cgroup = fs.mkdtempSync(join(cgroups, "flotilla-test-"));
      onTestFinished(() => waitFor("an empty cgroup", () => fs.rmdirSync(cgroup) ?? true));
      const { data, backUp, checkpoint } = await capturesOf(cgroup);
      await using live = instanceAt(database, data, cgroup);
      if (database.init) await live.run(database.init);
      await live.serve();
      await live.query(database.schema);

      // Each transaction adds a row, and moves a unit from an old row to it, so that the sum stays 0.
      const client = live.start(database.client, "pipe");
      client.stdin.on("error", () => undefined);
      const send = (id: number) =>
        client.stdin.write(`BEGIN; INSERT INTO t VALUES (${id}, 1, '${"x".repeat(1_000)}');
          UPDATE t SET n = n - 1 WHERE id = ${1 + Math.floor(id * ((id * 0.618) % 1))}; COMMIT;
          ${id % 40 === 0 ? database.checkpoint : ""} SELECT ${id};\n`);
      let committed = 0;
      createInterface({ input: client.stdout }).on("line", (line) => {
        committed = Number(line);
        // Without a pause, the load would take all of a small machine.
        setTimeout(() => send(committed + 1), 10);
      });
      send(1);

      for (let capture = 0; capture < CAPTURES; capture++) {
        const earlier = committed;
        await waitFor("more rows", () => committed > earlier + 3);
        const wanted = committed;
        const target = await (capture % 5 === 4 ? checkpoint() : backUp());
        {
          // In a container, no other process has the server's ID.
          execFileSync("rm", ["-f", join(target, "postmaster.pid")]);
          await using restored = instanceAt(database, target);
          await restored.serve();
          await restored.run(database.check);
          const [rows, last, sum] = await restored.query(
            "SELECT count(*), max(id), sum(n) FROM t;",
          );
          expect({ capture, rows, sum }).toEqual({ capture, rows: last, sum: 0 });
          expect(last).toBeGreaterThanOrEqual(wanted);
        }
        execFileSync("rm", ["-rf", target]);
      }
    },
  );
});
