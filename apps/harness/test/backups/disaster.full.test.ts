import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { hasServers, loadBase } from "../compose/bases.js";
import { shellProject } from "../compose/project.js";
import { BUSYBOX, type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { run } from "../run.js";
import { canBackUp, hasS3, passwordFile, S3_CREDENTIALS, startS3 } from "./support.js";

const POSTGRES = `/usr/lib/postgresql/${hasServers ? readdirSync("/usr/lib/postgresql").at(-1) : ""}`;
const canRun = canBackUp && hasS3 && hasServers && existsSync("/usr/bin/sqlite3");

const forever = (statement: string) => `while :; do echo "${statement}"; usleep 5000; done`;
const MODEL = {
  services: {
    web: {
      build: "web",
      init: true,
      command: ["sh", "-c", "cat /built /run/secrets/token >/www/index.html; httpd -f -h /www"],
      secrets: ["token"],
      "x-flotilla": { ingress: "shop.test 80" },
    },
    db: { build: "db", command: "postgres", volumes: ["rows:/var/lib/postgresql/data"] },
    notes: {
      build: "db",
      init: true,
      entrypoint: ["sh", "-c"],
      command: [
        `(echo "pragma journal_mode=wal; create table if not exists t(n integer primary key, v);"; ${forever("insert into t(v) values (randomblob(900));")}) | sqlite3 /notes/db`,
      ],
      volumes: [
        "notes:/notes",
        {
          type: "bind",
          source: "./uploads",
          target: "/uploads",
          "x-flotilla": { snapshots: true },
        },
      ],
    },
  },
  volumes: {
    rows: { "x-flotilla": { snapshots: true } },
    notes: { "x-flotilla": { snapshots: true } },
  },
  secrets: { token: { file: "token" } },
  "x-flotilla": { binds: { "./uploads": "pin" } },
};

const TOOLS = [`${POSTGRES}/bin/pg_amcheck`, `${POSTGRES}/lib/amcheck.so`, "/usr/bin/sqlite3"];
const FILES = {
  "web/Dockerfile": `FROM ${BUSYBOX}\nRUN mkdir /www && echo built >/built`,
  "db/Dockerfile": "FROM localhost/postgres\nCOPY root /",
  "uploads/photo": "photo\n",
  token: "hunter2\n",
};

describe.runIf(canRun)("a cluster whose machines are all lost", { timeout: 400_000 }, () => {
  let cluster: NetworkCluster;
  let s3: Awaited<ReturnType<typeof startS3>>;
  let password: string;
  let ca: string;
  let before: { rows: number; notes: number };

  const on = (service: string, script: string) =>
    cluster.ok("exec", `shop-${service}@1`, "sh", "-ec", script);
  const sql = (query: string) => on("db", `psql -U postgres -Atc "${query}"`);
  const sqlite = (query: string) =>
    on("notes", `sqlite3 -cmd ".timeout 9000" /notes/db "${query}"`);
  const restic = async (...args: string[]) => {
    const [command, ...enter] = cluster.client.enter;
    const options = ["--no-cache", "-r", s3.location, "--password-file", password];
    const result = await run(command, [...enter, "restic", ...options, ...args], {
      env: S3_CREDENTIALS,
    });
    expect(result.code, result.stderr).toBe(0);
    return result.stdout;
  };
  const snapshots = async () =>
    JSON.parse(await restic("snapshots", "--json"))
      .filter(({ tags }) => !tags.includes("item=draft"))
      .map(({ id }) => id);

  beforeAll(async () => {
    cluster = await startNetworkCluster({
      workers: 2,
      prepare: ({ env }) => Object.assign(env, S3_CREDENTIALS),
    });
    password = passwordFile(cluster);
    [s3] = await Promise.all([
      startS3(cluster),
      cluster.loadBusybox(),
      loadBase(cluster, "postgres"),
    ]);
    const project = shellProject(cluster, "shop", MODEL, FILES);
    await project.ok(`mkdir db/root
      cp -L --parents ${TOOLS.join(" ")} $(ldd ${TOOLS.join(" ")} | grep -o '/[^ ]* (' | tr -d '(' | sort -u) db/root
      flotilla compose up -d; flotilla ingress ca >ca.pem`);
    ca = join(project.directory, "ca.pem");
  }, 400_000);

  afterAll(async () => {
    await s3?.server.stop();
    await cluster?.[Symbol.asyncDispose]();
  });

  it("is backed up to S3 under load, without a stop", async () => {
    await waitFor("PostgreSQL", () => sql("create table t(n serial primary key, v text)"));
    const writer = cluster.flotilla(
      "exec",
      "shop-db@1",
      "sh",
      "-c",
      `(${forever("insert into t(v) values (repeat('x', 900));")}) | psql -U postgres >/dev/null`,
    );
    const pids = async () =>
      (await cluster.api.states()).map(({ name, mainPid }) => `${name} ${mainPid}`).sort();
    const running = await pids();
    const plan = await cluster.ok(
      "backup",
      "configure",
      s3.location,
      "--password-file",
      password,
      "--keep=last=1",
    );
    expect(plan).toMatch(/shop_rows\s+n\d\s+a snapshot, without a stop/);
    expect(plan).not.toContain("STOP");
    before = {
      rows: Number(await sql("select count(*) from t")),
      notes: Number(await sqlite("select count(*) from t")),
    };
    expect(Math.min(before.rows, before.notes)).toBeGreaterThan(0);
    await cluster.ok("backup", "run");
    expect(Number(await sql("select count(*) from t"))).toBeGreaterThan(before.rows);
    expect(await pids()).toEqual(running);
    expect(await cluster.ok("backup", "ls")).toMatch(/complete\s+3\n$/);
    await cluster.powerOff();
    await writer;
    for (const { data } of cluster.machines.splice(0)) rmSync(data, { recursive: true });
  });

  it("has volumes that plain restic restores", async () => {
    const target = mkdtempSync(join(cluster.root, "plain-"));
    await restic("restore", "latest", "--tag", "volume=shop_rows", "--target", target);
    expect(readFileSync(join(target, "data/PG_VERSION"), "utf8")).toMatch(/^\d+\n$/);
    const { uid, mode } = statSync(join(target, "data"));
    expect([uid, mode & 0o777]).toEqual([999, 0o700]);
    expect(
      await restic("dump", "latest", "--tag", "item=cluster", "/data/manifest.json.enc"),
    ).not.toContain("flotilla-key");
  });

  it("comes back on a new machine with one command", async () => {
    const fresh = await cluster.addMachine("fresh");
    Object.assign(fresh.env, S3_CREDENTIALS);
    const wrong = await fresh.setUp(
      "init",
      "--restore-from",
      s3.location,
      "--password-file",
      passwordFile(cluster, "wrong"),
    );
    expect(wrong).toMatchObject({ code: 1, stderr: expect.stringContaining("wrong password") });
    const token = await fresh.init("--restore-from", s3.location, "--password-file", password);
    await waitFor("the application over HTTPS", async () => {
      const target = ["--resolve", `shop.test:443:${fresh.ip}`, "https://shop.test/"];
      const { stdout } = await cluster.onClient(
        "curl",
        "-sS",
        "--noproxy",
        "*",
        "--cacert",
        ca,
        ...target,
      );
      return stdout === "built\nhunter2\n";
    });
    const rows = await waitFor("PostgreSQL", () =>
      sql(`select count(*) from t where n <= ${before.rows}`),
    );
    expect(Number(rows)).toBe(before.rows);
    await on("db", "pg_amcheck -U postgres --install-missing --heapallindexed postgres");
    expect(Number(await sqlite(`select count(*) from t where n <= ${before.notes}`))).toBe(
      before.notes,
    );
    expect(await sqlite("pragma integrity_check")).toBe("ok\n");
    expect(await on("notes", "cat /uploads/photo")).toBe("photo\n");

    await (await cluster.addMachine("second")).join(token);
    await waitFor("two machines", async () => (await fresh.api.machines()).length === 2);
  });

  it("makes backups, which expire only after `backup resume`, and keeps those of the original", async () => {
    const original = await snapshots();
    await cluster.ok("backup", "run");
    await cluster.ok("backup", "run");
    expect(await cluster.api.backups.list()).toHaveLength(3);
    expect((await cluster.api.doctor()).findings.map(({ code }) => code)).toContain(
      "backups-paused",
    );
    await cluster.ok("backup", "resume");
    await cluster.ok("backup", "run");
    expect(await snapshots()).toEqual(expect.arrayContaining(original));
    expect(await cluster.api.backups.list()).toHaveLength(2);
  });
});
