import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { hasServers, loadBase } from "../compose/bases.js";
import { shellProject } from "../compose/project.js";
import { BUSYBOX, type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { runIn } from "../observe.js";
import { SLOWLY } from "../standby/support.js";
import { underSteadyLoad } from "./steady-load.js";
import { canBackUp, passwordFile } from "./support.js";

const SITE = "http://shop.example.com/";
const ON_N1 = { machine: "n1" };
const shell = (script: string, more = {}) => ({
  image: BUSYBOX,
  init: true,
  command: ["sh", "-c", script],
  restart: "always",
  "x-flotilla": ON_N1,
  ...more,
});
const web = (more = {}) =>
  shell("mkdir -p /www; echo ok >/www/index.html; exec httpd -f -p 8080 -h /www", {
    healthcheck: { test: "wget -qO- http://127.0.0.1:8080/", interval: "1s", timeout: "10s" },
    deploy: { replicas: 2, update_config: { monitor: "1s" } },
    "x-flotilla": { ...ON_N1, ingress: { host: "shop.example.com", port: 8080, tls: "off" } },
    ...more,
  });
/** Counts its starts in its volume. */
const database = shell("echo start >>/data/starts; exec sleep 100000", { volumes: ["data:/data"] });
const redis = (...options: string[]) => ({
  image: "localhost/redis",
  command: ["redis-server", ...options],
  restart: "always",
  "x-flotilla": ON_N1,
});

describe.runIf(canBackUp && hasServers)("the pause of a capture", { timeout: 600_000 }, () => {
  let cluster: NetworkCluster;
  let project: ReturnType<typeof shellProject>;
  let count = 0;

  async function up(model: object) {
    const name = `p${++count}`;
    project = shellProject(cluster, name, model);
    await project.ok("flotilla compose up -d");
    return name;
  }
  const inside = (service: string, script: string) =>
    runIn(cluster.api, `p${count}-${service}@1`, script);
  const pidsOf = async (service: string) =>
    (await cluster.api.states())
      .filter(({ name }) => name.startsWith(`p${count}-${service}@`))
      .map(({ mainPid }) => mainPid)
      .sort();
  const backUp = async () => {
    const { code, stdout, stderr } = await cluster.flotilla("backup", "run");
    expect(code, stdout + stderr).toBe(0);
    return stdout + stderr;
  };

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 2, workers: 1 });
    await cluster.loadBusybox();
    await loadBase(cluster, "redis");
    const settings = ["--password-file", passwordFile(cluster), "--schedule=2099-01-01"];
    await cluster.ok("backup", "configure", join(cluster.root, "repository"), ...settings);
  }, 600_000);

  afterEach(() => project.ok("flotilla compose --profile '*' down -v -t 1"), 300_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("loses no request in a backup, or in a deployment with a checkpoint", async () => {
    const model = (version: number) => ({
      services: { web: web({ volumes: ["uploads:/uploads"], environment: { version } }) },
      volumes: { uploads: {} },
    });
    const name = await up(model(1));
    await inside("web", "echo photo >/uploads/first");
    const before = await pidsOf("web");
    const backup = await underSteadyLoad(cluster, SITE, backUp);
    project.write(model(2));
    const afterBackup = await pidsOf("web");
    const deployment = await underSteadyLoad(cluster, SITE, () =>
      project.run("flotilla compose up --checkpoint"),
    );
    expect([backup.failures, deployment.failures]).toEqual([[], []]);
    expect(afterBackup).toEqual(before);
    expect(backup.result).toMatch(/^paused p1-web-1, p1-web-2 for [\d.]+ s$/m);
    expect(deployment.result.code).toBe(0);
    expect(deployment.result.stdout).toMatch(/pauses web meanwhile\nEstimated pause: \d+ s\n/);
    for (const undo of ["compose rollback --data --yes", `backup restore ${name}_uploads`]) {
      await inside("web", "rm /uploads/first");
      await project.ok(`flotilla ${undo}`);
      await waitFor("the file", () => inside("web", "cat /uploads/first"), SLOWLY);
    }
  });

  it("keeps the site up while a slow worker stops", async () => {
    const volumes = ["uploads:/uploads"];
    // Its last job needs the site for a while.
    const job = `for i in 1 2 3 4 5 6; do sleep 0.5; wget -qO- http://web:8080/ || echo down; done`;
    const worker = `finish() { (${job}) >>/uploads/answers; exit; }; trap finish TERM; sleep 100000 & wait`;
    await up({
      services: {
        web: web({ volumes }),
        worker: shell(worker, { volumes, stop_grace_period: "2m" }),
      },
      volumes: { uploads: { "x-flotilla": { backup: "stop" } } },
    });
    await backUp();
    await project.ok("flotilla compose up --checkpoint");
    expect(await inside("web", "cat /uploads/answers")).toBe("ok\n".repeat(12));
  });

  it("takes a checkpoint only after a job that uses the database over the network", async () => {
    const work =
      "redis-cli -h db set begun 1; redis-cli -h db blpop go 0; redis-cli -h db set ended 1";
    await up({
      services: {
        db: { ...redis("--protected-mode", "no"), volumes: ["data:/data"] },
        import: { image: "localhost/redis", profiles: ["tools"], command: ["sh", "-ec", work] },
      },
      volumes: { data: {} },
    });
    await project.ok("flotilla compose run -d import");
    await waitFor("the job", () => inside("db", "redis-cli get begun | grep 1"), SLOWLY);
    let isOver = false;
    const checkpoint = project.ok("flotilla compose up --checkpoint >out 2>&1").finally(() => {
      isOver = true;
    });
    const isWaiting = async () => (await project.run("grep -i waiting.*import out")).code === 0;
    await waitFor("the checkpoint to wait", async () => isOver || (await isWaiting()), SLOWLY);
    expect(isOver, project.read("out")).toBe(false);
    await inside("db", "redis-cli lpush go 1");
    await checkpoint;
    await inside("db", "redis-cli flushall");
    await project.ok("flotilla compose rollback --data --yes");
    await waitFor("the job's key", () => inside("db", "redis-cli get ended | grep 1"), SLOWLY);
  });

  it("loses no key of Redis, and stops one only if it cannot be asked to save", async () => {
    const clients = {
      open: "redis-cli",
      locked: "redis-cli -a secret",
      told: "redis-cli -a secret",
      bare: "redis-cli",
    };
    const locked = redis("--requirepass", "secret");
    const name = await up({
      services: {
        open: { ...redis(), volumes: ["open:/data"] },
        locked: { ...locked, volumes: ["locked:/data"] },
        told: { ...locked, volumes: ["told:/data"] },
        bare: { ...redis(), volumes: ["/data"] },
        cache: { ...redis("--save", ""), volumes: ["/data"] },
      },
      volumes: {
        open: {},
        locked: {},
        told: { "x-flotilla": { backup: { before: `${clients.told} save` } } },
      },
    });
    const services = Object.keys(clients);
    const askAll = (request: string) =>
      waitFor(`answers to ${request}`, () =>
        Promise.all(services.map((one) => inside(one, `${clients[one]} ${request}`))),
      );
    await askAll("ping");
    const plan = await project.run("flotilla compose up --checkpoint --dry-run");
    expect(plan.stdout.match(/stops .* meanwhile/g)).toEqual(["stops locked meanwhile"]);
    expect(plan.stderr).toContain("Redis cannot be asked to save");
    // A machine marks empty volumes in one pass, so that of `bare` is marked by then too.
    const methods = await waitFor("the cache's volume to count as empty", async () => {
      const { items } = await cluster.api.backups.status();
      const own = items.filter((item) => item.name.includes(name));
      const all = own.map(
        (item) => `${/open|locked|told|bare|cache/.exec(item.name)} ${item.method}`,
      );
      return !all.some((one) => one.startsWith("cache")) && all.sort();
    });
    expect(methods).toEqual(["bare freeze", "locked stop", "open freeze", "told freeze"]);
    for (const [capture, undo] of [
      ["backup run", `backup restore --project ${name}`],
      ["compose up --checkpoint", "compose rollback --data --yes"],
    ]) {
      await askAll(`set key "${capture}"`);
      const before = await Promise.all(services.map(pidsOf));
      await project.ok(`flotilla ${capture}`);
      const after = await Promise.all(services.map(pidsOf));
      expect(services.filter((_, i) => `${before[i]}` !== `${after[i]}`)).toEqual(["locked"]);
      await askAll("flushall");
      await project.ok(`flotilla ${undo}`);
      expect(await askAll("get key")).toEqual(services.map(() => `${capture}\n`));
    }
  });

  it("changes backup settings without a restart, and fails if the before command does", async () => {
    const model = (backup?: object) => ({
      services: { db: database },
      volumes: { data: { "x-flotilla": { backup } } },
    });
    const name = await up(model());
    const change = async (backup: object) => {
      project.write(model(backup));
      await project.ok("flotilla compose up");
      const { items } = await cluster.api.backups.status();
      return items.find((one) => one.name === `${name}_data`).method;
    };
    expect(await change({ method: "dump", command: "echo rows", schedule: "2098-01-01" })).toBe(
      "dump",
    );
    await backUp();
    expect(await cluster.ok("backup", "dump", `${name}_data`)).toBe("rows\n");
    expect(await change({ before: "echo cannot flush; exit 3" })).toBe("freeze");
    for (const [capture, container] of [
      ["backup run", `${name}-db@1.service`],
      ["compose up --checkpoint", `${name}-db-1`],
    ]) {
      const failure = `the before command in ${container} exited with status 3: cannot flush`;
      const result = await project.run(`flotilla ${capture}`);
      expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining(failure) });
    }
    expect(await inside("db", "cat /data/starts")).toBe("start\n");
  });
});
