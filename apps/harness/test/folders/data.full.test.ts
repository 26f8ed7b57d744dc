import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { PATIENCE, waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { FLOTILLA, type RealProcess } from "../../src/index.js";
import { isInstalled, serveImages, withOwnTags } from "../applications/images.js";
import { canBackUp, passwordFile } from "../backups/support.js";
import {
  type NetworkCluster,
  type NetworkMachine,
  startNetworkCluster,
} from "../network/cluster.js";
import { prints, shell, stateOf } from "../pods/support.js";
import { run } from "../run.js";
import { edit, writeFolder } from "./support.js";

const TIMEOUT_MS = 600_000 * PATIENCE;
const FLAGS = ["--ingress=false"];
const IMAGE = "Image=localhost:5000/postgres:1";
const CLIENT = `${IMAGE}\nNetwork=backend.network\nEnvironmentFile=./shop.env`;
const IDLE = "Exec=sleep infinity\nRunInit=true";
const ENABLED = "[Install]\nWantedBy=shop.target";

// Each machine gets an empty directory there, which must not hide the programs.
const isHomeInUse = [FLOTILLA, process.execPath].some((path) => path.startsWith("/root/"));
const [SPECIFIER, DIRECTORY] = isHomeInUse ? ["%L", "/var/log"] : ["%h", "/root"];

const FILES = {
  "shop.target": "[Install]\nWantedBy=default.target\n",
  "backend.network": "[Network]\n",
  "shop.env": "POSTGRES_PASSWORD=secret\nPGHOST=db\nPGUSER=postgres\nPGPASSWORD=secret\n",
  "db.container": `[Container]
${CLIENT}
ContainerName=db
Environment=PGHOST=/var/run/postgresql
Volume=shop-data:/var/lib/postgresql/data
HealthCmd=pg_isready -h 127.0.0.1
HealthInterval=2s
HealthStartPeriod=5m
Notify=healthy
AutoUpdate=registry
[Service]
TimeoutStartSec=300
`,
  "migration.sql": `CREATE TABLE IF NOT EXISTS orders (item text);
CREATE TABLE IF NOT EXISTS migrations (name text);
INSERT INTO migrations VALUES ('first');
`,
  "migrate.container": `[Unit]
Requires=db.container
After=db.container
[Container]
${CLIENT}
Exec=psql -v ON_ERROR_STOP=1 -f /migration.sql
Volume=./migration.sql:/migration.sql:ro
[X-Folder]
Bind=./migration.sql upload
[Service]
Type=oneshot
`,
  "shop.ini": "currency=EUR\n",
  "photos/orders": "",
  "app.container": `[Unit]
Requires=db.container migrate.container
After=db.container migrate.container
PartOf=shop.target
[Container]
${CLIENT}
${IDLE}
Volume=${SPECIFIER}/invoices:/invoices
Volume=./photos:/photos
Volume=./shop.ini:/shop.ini:ro
[X-Folder]
Bind=./shop.ini upload
${ENABLED}
`,
  "worker@.container": `[Unit]
Requires=db.container
After=db.container
[Container]
${CLIENT}
${IDLE}
${ENABLED}
DefaultInstance=1
`,
  "tools.pod": `[Pod]\nNetwork=backend.network\n${ENABLED}\n`,
  "console.container": `[Container]\n${IMAGE}\nPod=tools.pod\n${IDLE}\n`,
  // It runs without being launched.
  "index.path": `[Path]\nPathExists=${SPECIFIER}/invoices\n${ENABLED}\n`,
  "index.container": `[Container]\n${IMAGE}\n${IDLE}\nVolume=shop-index:/index\n`,
  "purge.timer": `[Timer]\nOnCalendar=2199-01-01\n${ENABLED}\n`,
  "purge.container": `[Unit]
After=db.container
[Container]
${CLIENT}
Exec=psql -c "DELETE FROM orders"
[Service]
Type=oneshot
`,
};

const canRun = canBackUp && isInstalled({ name: "a folder's data", images: ["postgres"] });

describe.runIf(canRun)("a folder with PostgreSQL", { timeout: TIMEOUT_MS }, () => {
  let cluster: NetworkCluster;
  let tags: ReturnType<typeof withOwnTags>;
  let folder: string;
  let repository: string[];
  let firstImages: string[];
  const registries: RealProcess[] = [];

  /** Gives a machine an image registry, and a {@link DIRECTORY} of its own. */
  async function prepare(machine: NetworkMachine): Promise<void> {
    const empty = mkdtempSync(join(machine.home, "directory-"));
    expect((await machine.exec("mount", "--bind", empty, DIRECTORY)).code).toBe(0);
    registries.push(await serveImages(machine.host, machine.home, "127.0.0.1", tags.storage));
  }

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1, flags: FLAGS });
    tags = withOwnTags(join(cluster.root, "images"));
    folder = writeFolder(join(cluster.root, "shop"), FILES);
    repository = [join(cluster.root, "repository"), "--password-file", passwordFile(cluster)];
    await prepare(cluster.machines[0]);
    await cluster.machines[0].exec("mkdir", `${DIRECTORY}/invoices`);
  }, TIMEOUT_MS);

  afterAll(async () => {
    for (const registry of registries) await registry.kill();
    await cluster?.[Symbol.asyncDispose]();
  });

  /** Runs the CLI with the machine's mounts. */
  async function flotilla(...args: string[]): Promise<string> {
    const [{ enter, env }] = cluster.machines;
    const [command, ...rest] = [...enter, process.execPath, FLOTILLA, ...args];
    const { code, stdout, stderr } = await run(command, rest, { env, timeoutMs: TIMEOUT_MS });
    expect(code, stdout + stderr).toBe(0);
    return stdout + stderr;
  }

  const compose = (...args: string[]) => flotilla("compose", "-p", "shop", ...args);

  /** Writes a row, and a line into each path and the other volume. */
  async function order(item: string): Promise<void> {
    const row = `psql -c "INSERT INTO orders VALUES ('${item}')"`;
    const lines = `echo ${item} | tee -a /invoices/orders >> /photos/orders`;
    expect(await shell(cluster, "app", `${row} && ${lines}`)).toBe("INSERT 0 1");
    await prints(cluster, "index", `echo ${item} >> /index/orders && echo done`, "done");
  }

  /** Waits until the database and all files have exactly these orders, and all servers run. */
  async function hasOrders(...items: string[]): Promise<void> {
    const rows = "psql -Atc 'SELECT item FROM orders'";
    const expected = [...items, ...items, ...items, "currency=EUR"].join("\n");
    await prints(
      cluster,
      "app",
      `${rows}; cat /invoices/orders /photos/orders /shop.ini`,
      expected,
    );
    await prints(cluster, "index", "cat /index/orders", items.join("\n"));
    for (const unit of ["worker@1", "console"]) await prints(cluster, unit, "echo up", "up");
    for (const name of ["shop.target", "purge.timer"]) {
      expect((await cluster.api.unit(name)).desired).toBe("launched");
    }
    expect((await cluster.api.unit("purge.service")).desired).toBe("loaded");
  }

  const migrations = () => shell(cluster, "app", "psql -Atc 'SELECT name FROM migrations'");

  /** Returns the digests that the units of the folder have, each once. */
  async function images(): Promise<string[]> {
    const names = ["db", "migrate", "app", "worker@", "worker@1", "tools-pod", "purge", "index"];
    const units = await Promise.all(names.map((name) => cluster.api.unit(`${name}.service`)));
    return [...new Set(units.map(({ content }) => /sha256:\w+/.exec(content)[0]))];
  }

  it("starts, and says that automatic updates are off", async () => {
    const output = await flotilla("start", "--wait", "--timeout=0", folder);
    expect(output).toContain("AutoUpdate=registry has no effect yet");
    await order("rope");
    await hasOrders("rope");
    firstImages = await images();
  });

  it("gets a newer image", async () => {
    const before = await migrations();
    tags.move("postgres", "1", "2");
    expect(await compose("update")).not.toContain("keeps the old image");
    await hasOrders("rope");
    expect(await images()).toHaveLength(1);
    expect(await images()).not.toEqual(firstImages);
    expect((await migrations()).length).toBeGreaterThan(before.length);
  });

  it("returns to the earlier image with its data", async () => {
    await order("nails");
    await compose("rollback", "--data", "--yes");
    await hasOrders("rope");
    expect(await images()).toEqual(firstImages);
  });

  it("undoes a migration", async () => {
    edit(join(folder, "migration.sql"), "('first');", "('second'); DELETE FROM orders;");
    await flotilla("deploy", "--checkpoint", folder);
    expect(await migrations()).toContain("second");

    await compose("rollback", "--data", "--yes");
    await hasOrders("rope");
    expect(await migrations()).not.toContain("second");
  });

  it("restores the volume of an activated container whose file stays the same", async () => {
    edit(join(folder, "migration.sql"), "('second'); DELETE FROM orders;", "('first');");
    await flotilla("deploy", folder);
    edit(join(folder, "shop.ini"), "EUR", "CHF");
    await flotilla("deploy", "--checkpoint", folder);
    await order("wire");
    await compose("rollback", "--data", "--yes");
    await hasOrders("rope");
  });

  it("keeps running during a backup", async () => {
    await order("paint");
    const pids = async () => {
      const states = await Promise.all(["db", "app"].map((unit) => stateOf(cluster, unit)));
      return states.map(({ mainPid }) => mainPid);
    };
    const before = await pids();
    await flotilla("backup", "configure", ...repository, "--schedule=2199-01-01");
    expect(await flotilla("backup", "run")).toContain(`saved ${DIRECTORY}/invoices\n`);
    expect(await pids()).toEqual(before);
  });

  it("is restored by its name", async () => {
    await order("glue");
    expect(await flotilla("backup", "restore", "--project", "shop")).not.toContain("not restored");
    await hasOrders("rope", "paint");
  });

  it("is restored on a new server, without its files", async () => {
    await cluster.machines.shift().powerOff();
    rmSync(folder, { recursive: true });
    const fresh = await cluster.addMachine("fresh", FLAGS);
    await prepare(fresh);
    await fresh.init("--restore-from", ...repository);

    await waitFor("the database", () => cluster.machineOf("db.service"), { timeoutMs: TIMEOUT_MS });
    await hasOrders("rope", "paint");
    expect(readFileSync(join(folder, "photos/orders"), "utf8")).toBe("rope\npaint\n");
    expect(fresh.daemon.output()).toContain("The units of folder shop are restored");
    expect(fresh.daemon.output()).not.toMatch(/was not restored|waits for its data|was unloaded/);
  });
});
