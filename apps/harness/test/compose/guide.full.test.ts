import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { openPseudoTerminal } from "@flotilla/container";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { startClientRegistry } from "../images/client-registry.js";
import { canRunImages } from "../images/support.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { hasServers, loadBase } from "./bases.js";
import { shellProject } from "./project.js";

let cluster: NetworkCluster;

/** On the test network's client, which gets the address after those of the machines. */
const REGISTRY = "10.77.0.4:5000";

/** The commands run on n1, so these services are always on another machine. */
const ON_N3 = { image: BUSYBOX, command: ["sleep", "1000"], "x-flotilla": { machine: "n3" } };
const STATES = "flotilla compose ps -a --format '{{.Service}} {{.State}} {{.ExitCode}}'";

describe.runIf(canRunNetworkCluster && canRunImages && hasServers)("on three machines", () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ flags: [`--insecure-registries=${REGISTRY}`] });
    await cluster.loadBusybox();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("an application with PostgreSQL is installed, upgraded, backed up and restored", async () => {
    await loadBase(cluster, "postgres");
    await using _registry = await startClientRegistry(cluster, REGISTRY);
    const image = `${REGISTRY}/wiki:stable`;
    const vendor = shellProject(
      cluster,
      "vendor",
      { services: { wiki: { image, build: "." } } },
      {
        Dockerfile:
          "FROM localhost/postgres\nARG VERSION\nRUN echo $VERSION >/version\nENTRYPOINT []",
      },
    );
    const release = (version: number) =>
      vendor.ok(`flotilla compose build -q --build-arg VERSION=${version} --push`);
    const db = {
      image: "localhost/postgres",
      command: "postgres -c listen_addresses=* -c hba_file=/etc/pg_hba.conf",
      restart: "always",
      volumes: ["data:/var/lib/postgresql/data", "./pg_hba.conf:/etc/pg_hba.conf:ro"],
      healthcheck: { test: "pg_isready -h 127.0.0.1 -U postgres", interval: "1s", retries: 120 },
      "x-flotilla": { machine: "n2" },
    };
    const wiki = {
      ...ON_N3,
      image,
      restart: "always",
      environment: { PGHOST: "db", PGUSER: "postgres" },
      volumes: ["media:/media"],
      depends_on: { db: { condition: "service_healthy" } },
    };
    const { ok, read } = shellProject(
      cluster,
      "wiki",
      { services: { db, wiki }, volumes: { data: {}, media: {} } },
      { "pg_hba.conf": "local all all peer\nhost all all all trust\n" },
    );
    const users = "flotilla compose exec -T -u postgres db psql -Atc 'select * from users'";

    await release(1);
    await ok(`echo "create table users (name text); insert into users values ('admin');" |
      flotilla compose run --rm wiki sh -ec 'psql -v ON_ERROR_STOP=1; echo face >/media/admin'
      flotilla compose up -d`);
    expect(await ok(`${users}; flotilla compose exec wiki cat /version /media/admin`)).toBe(
      "admin\n1\nface\n",
    );

    const old = (await ok("flotilla compose images -q wiki")).trim();
    await release(2);
    // The cluster must learn of the release from the registry, not from its own build.
    await ok(`flotilla image tag sha256:${old} ${image}; flotilla compose pull`);
    expect(await ok("flotilla compose exec wiki cat /version")).toBe("1\n");
    await ok("flotilla compose up -d");
    expect(await ok(`${users}; flotilla compose exec wiki cat /version`)).toBe("admin\n2\n");

    const dump = "psql -Atc 'copy users to stdout'";
    await ok(`flotilla compose exec -T -u postgres db ${dump} >dump`);
    expect(await ok("flotilla compose stop")).toBe(
      "  wiki-wiki-1: stopped\n  wiki-db-1: stopped\n",
    );
    await ok(`mkdir backup
      flotilla compose cp db:/var/lib/postgresql/data backup
      flotilla compose cp wiki:/media - >backup/media.tar`);
    expect(await ok("flotilla compose start")).toBe(
      "  wiki-db-1: started\n  wiki-wiki-1: started\n",
    );
    expect(await ok("tar xOf backup/media.tar media/admin; ls backup/data")).toMatch(
      /^face\n(?!.*postmaster\.pid).*PG_VERSION/s,
    );

    await ok("flotilla compose exec -T -u postgres db psql -c 'delete from users'");
    expect(await ok(users)).toBe("");
    await ok("flotilla compose exec -T -u postgres db psql -c 'copy users from stdin' <dump");
    expect([read("dump"), await ok(users)]).toEqual(["admin\n", "admin\n"]);

    await ok(`flotilla compose down -v
      flotilla compose create
      flotilla compose cp backup/data/. db:/var/lib/postgresql/data
      flotilla compose cp - wiki:/ <backup/media.tar
      flotilla compose start`);
    expect(await ok(`${users}; flotilla compose exec wiki cat /media/admin`)).toBe("admin\nface\n");
    await ok("flotilla compose down -v");
  }, 900_000);

  it("run -v reaches local files from the machine that has the volumes", async () => {
    const { ok, read } = shellProject(
      cluster,
      "paths",
      { services: { app: { ...ON_N3, volumes: ["data:/data"] } }, volumes: { data: {} } },
      { "backup/old": "old\n", "backup/edited": "1", seed: "seed\n" },
    );
    const inode = await ok("ls -i backup/old");
    await ok(`flotilla compose run --rm -v ./seed:/in/seed:ro -v "$PWD/backup:/backup" app sh -ec '
      cp /in/seed /backup/old /data; printf 2 >/backup/edited; tar cf /backup/data.tar -C /data .'`);
    expect(await ok("tar xOf backup/data.tar ./seed ./old | sort")).toBe("old\nseed\n");
    expect([read("backup/edited"), await ok("ls -i backup/old")]).toEqual(["2", inode]);
    await ok(`echo in | flotilla run --rm -i -v paths_data:/a -v ./out:/b ${BUSYBOX} sh -c 'cat - /a/seed >/b/far'
      flotilla run --rm -v ./out:/b ${BUSYBOX} sh -c 'cp /b/far /b/near'`);
    expect(read("out/near")).toBe("in\nseed\n");
    await waitFor("no anonymous volume", async () =>
      (await cluster.api.volumes.list()).every(({ anonymous }) => !anonymous),
    );
  }, 600_000);

  it("run has a terminal if the caller has one", async () => {
    const {
      command,
      directory: cwd,
      env,
    } = shellProject(cluster, "tty", { services: { app: ON_N3 } });
    using terminal = await openPseudoTerminal({ rows: 30, columns: 90 });
    let screen = "";
    terminal.output.on("data", (piece) => (screen += piece));
    const fd = openSync(terminal.path, "r+");
    const [program, ...args] = command("flotilla compose run --rm app sh");
    const exited = once(spawn(program, args, { cwd, env, stdio: [fd, fd, fd] }), "exit");
    closeSync(fd);
    await waitFor("the prompt", () => screen.includes("# "));
    terminal.input.write("stty size; exit 4\r");
    expect(await exited, screen).toEqual([4, null]);
    await waitFor("the size", () => screen.includes("30 90"));
  }, 300_000);

  it("stop, start, rm and create keep jobs done, and handle pods and global services", async () => {
    const { "x-flotilla": _, ...idle } = ON_N3;
    const services = {
      job: { ...idle, command: "sh -c 'echo ran >>/data/runs'", volumes: ["data:/data"] },
      web: {
        ...idle,
        volumes: ["data:/data"],
        depends_on: { job: { condition: "service_completed_successfully" } },
      },
      side: { ...idle, network_mode: "service:web" },
      agent: { ...idle, deploy: { mode: "global" } },
    };
    const { ok, run } = shellProject(
      cluster,
      "kinds",
      { services, volumes: { data: {} } },
      { f: "f" },
    );
    const running = async () =>
      (await ok("flotilla compose ps --format '{{.Service}}'")).trim().split("\n").sort().join();
    await ok("flotilla compose up -d; flotilla compose stop");
    expect(await running()).toBe("");
    await ok("flotilla compose cp f agent:/; flotilla compose cp f side:/; flotilla compose start");
    expect(await running()).toBe("agent,agent,agent,side,web");
    const output = await ok(`flotilla compose exec -m n2 agent cat /f
      flotilla compose exec side cat /f
      flotilla compose run --rm --no-deps web cat /data/runs`);
    expect(output).toBe("ffran\n");
    expect((await run("flotilla compose rm -sf job side")).stderr).toMatch(
      /^(?=.*cannot remove \S*job-1)(?=.*cannot remove \S*side-1)/s,
    );
    await ok("flotilla compose rm -sf");
    expect((await cluster.api.units()).filter(({ name }) => name.startsWith("kinds"))).toEqual([]);
    await ok("flotilla compose create; flotilla compose start side");
    expect(await running()).toBe("side,web");
    await ok("flotilla compose down -v");
  }, 600_000);

  it("kill, stop -t, wait and rm report exit codes as Docker does", async () => {
    const loop = (traps: string) => ["sh", "-c", `${traps}; while :; do sleep 0.1; done`];
    const services = {
      deaf: { ...ON_N3, command: loop("trap '' TERM"), stop_grace_period: "1h", restart: "always" },
      hup: { ...ON_N3, command: loop("trap 'exit 9' HUP"), ports: ["8123:80"] },
      slow: { ...ON_N3, command: loop("trap 'sleep 3; exit 0' TERM"), stop_grace_period: "1s" },
      victim: { ...ON_N3, restart: "always" },
    };
    const { ok, run } = shellProject(cluster, "signals", { services });
    await ok("flotilla compose up -d");
    expect(await ok("flotilla compose top victim")).toMatch(
      /\nvictim\s+1\s+root\s.*\ssleep 1000\n$/,
    );
    expect(await ok("flotilla compose port hup 80")).toBe(`${cluster.machines[2].ip}:8123\n`);
    expect(
      await run("flotilla compose kill -s HUP hup >&2; flotilla compose wait hup"),
    ).toMatchObject({
      code: 9,
      stdout: 'container "signals-hup-1" exited with status code 9\n',
    });
    await ok("flotilla compose stop -t 0 deaf; flotilla compose stop -t 600 slow");
    expect(await ok("flotilla compose ls -a --filter name=signals")).toMatch(
      /exited\(3\), running\(1\)/,
    );
    await ok("flotilla compose kill victim");
    expect(await ok(STATES)).toBe(
      "deaf exited 137\nhup exited 9\nslow exited 0\nvictim exited 137\n",
    );
    await ok(
      "flotilla compose start deaf; echo n | flotilla compose rm hup; flotilla compose rm -f slow victim",
    );
    expect((await run("flotilla compose run hup sh -c 'exit 5'")).code).toBe(5);
    await waitFor("the one-off to stop", async () =>
      (await ok(STATES)).endsWith("deaf running 0\nhup exited 9\nhup exited 5\n"),
    );
    await ok("flotilla compose down -t 0");
    expect((await cluster.api.units()).filter(({ name }) => name.startsWith("signals"))).toEqual(
      [],
    );
  }, 600_000);
});
