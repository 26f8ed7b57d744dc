import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { canRunIngress, type Pebble, startPebble } from "../ingress/pebble.js";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { hasServers, loadBases } from "./bases.js";
import { testProject } from "./test-project.js";

/** Long enough for a busy machine. MACHINE_TTL=3 measures failover with the default. */
const MACHINE_TTL = process.env["MACHINE_TTL"] ?? "10";

const FILE = join(import.meta.dirname, "shop/compose.yaml");
const PASSWORD = "it's $ecret %i";

/**
 * As the usual database images do, it first runs a server that has only a Unix socket. That one ends
 * three seconds after the start, and is left out on a machine that is too busy to reach it by then.
 */
const FIRST_START = `began=$(cut -d. -f1 /proc/uptime); echo $began >/tmp/began
isEarly() { [ $(cut -d. -f1 /proc/uptime) -lt $((began + 3)) ]; }
if [ ! -s $PGDATA/PG_VERSION ]; then
  chown postgres $PGDATA
  /entrypoint.sh sh -c 'echo host all all all trust >>$PGDATA/pg_hba.conf'
  if isEarly; then /entrypoint.sh postgres -h '' & while isEarly; do sleep 0.1; done; kill -INT $!; wait; fi
fi
exec /entrypoint.sh postgres -h '*'`;

let cluster: NetworkCluster;
let pebble: Pebble;
let isUp = false;
/** The orders that a client was told are committed. */
const committed: string[] = [];

const compose = (...args: string[]) => cluster.ok("compose", "-f", FILE, ...args);
const containers = async () => JSON.parse(await compose("ps", "-o", "json"));
const query = async (sql: string) =>
  (await compose("exec", "db", "psql", "-h", "127.0.0.1", "-U", "postgres", "-Atc", sql)).trim();
const webStates = async () =>
  (await cluster.api.states()).filter(({ name }) => name.startsWith("shop-web@"));

/** Runs `work` while a client orders through the proxies of n1 and n2, before and after too. */
async function underLoad(timeoutMs: number, work: () => Promise<unknown>) {
  expect(isUp, "the application came up").toBe(true);
  const [command, ...enter] = cluster.client.enter;
  const script = [process.execPath, join(import.meta.dirname, "load.mjs"), pebble.rootFile];
  const proxies = cluster.machines.slice(0, 2).map(({ ip }) => ip);
  const client = spawn(command, [...enter, ...script, `${timeoutMs}`, ...proxies], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const closed = once(client, "close");
  const results = [];
  const isCommitted = ({ answer }) => answer.startsWith("200 committed");
  createInterface(client.stdout).on("line", (line) => results.push(JSON.parse(line)));
  const settle = (from = results.length) =>
    waitFor("ten orders in a row", () => {
      expect(
        results.slice(from).slice(-10).filter(isCommitted),
        results.at(-1)?.answer,
      ).toHaveLength(10);
      return true;
    });
  try {
    await settle();
    await work();
    await settle();
  } finally {
    client.stdin.end();
    await closed;
  }
  committed.push(...results.filter(isCommitted).map(({ id }) => id));
  return { results, failures: results.filter((result) => !isCommitted(result)) };
}

describe.runIf(canRunNetworkCluster && canRunIngress && hasServers)(
  "a shop on three machines",
  () => {
    beforeAll(async () => {
      cluster = await startNetworkCluster({ flags: [`--machine-ttl=${MACHINE_TTL}`] });
      const [n1] = cluster.machines;
      n1.env["DB_PASSWORD"] = PASSWORD;
      pebble = await startPebble({ root: cluster.root, host: cluster.client, resolveTo: n1.ip });
      await cluster.ok(...pebble.acmeArguments);
      await loadBases(cluster);
    });

    afterAll(async () => {
      await pebble?.[Symbol.asyncDispose]();
      await cluster?.[Symbol.asyncDispose]();
    });

    it("runs a migration after PostgreSQL's first start, and checks later starts at once", async () => {
      const project = testProject(cluster, "first");
      const db = (interval: string) => ({
        image: "localhost/postgres",
        entrypoint: ["sh", "-c", FIRST_START],
        volumes: ["data:/var/lib/postgresql/data"],
        healthcheck: {
          test: "cut -d. -f1 /proc/uptime >>/tmp/checks; pg_isready -U postgres",
          interval,
          retries: 20,
        },
        deploy: { update_config: { monitor: "100ms" } },
      });
      const migrate = {
        image: "localhost/postgres",
        entrypoint: ["psql", "-h", "db", "-U", "postgres", "-c", "create table seed ()"],
        depends_on: { db: { condition: "service_healthy" } },
        "x-flotilla": { job: true },
      };
      // With Docker's timing, each of these starts would outlast the test.
      project.write({ db: db("1h"), migrate }, { volumes: { data: {} } });
      await project.ok("up");
      const times = await project.ok("exec", "db", "cat", "/tmp/began", "/tmp/checks");
      const [began, firstCheck] = times.split("\n").map(Number);
      expect(firstCheck - began).toBeGreaterThanOrEqual(3);
      project.write({ db: db("2h"), migrate }, { volumes: { data: {} } });
      await project.ok("up", "db");
      await project.ok("down", "-v");
    });

    it("comes up with one command, and answers over HTTPS with a certificate from ACME", async () => {
      const output = await compose("up", "-d");
      isUp = true;
      expect(output).toMatch(/db-1: healthy on n1.*migrate-1: completed.*web-\d: healthy/s);
      expect(output).toContain("web: https://shop.example.com/");
      const web = (await containers()).filter(({ service }) => service === "web");
      expect(new Set(web.map(({ machine }) => machine)).size).toBe(3);
      for (const { ip } of cluster.machines) {
        const curl = ["curl", "-sS", "--noproxy", "*", "--cacert", pebble.rootFile];
        const target = [
          "--resolve",
          `shop.example.com:443:${ip}`,
          "https://shop.example.com/cgi-bin/order?a",
        ];
        await waitFor(`an answer from ${ip}`, async () => {
          expect((await cluster.onClient(...curl, ...target)).stdout).toMatch(
            /^committed 1 shop-web-\d/,
          );
          return true;
        });
      }
      expect(pebble.issued()).toBe(1);
      expect(output + (await cluster.api.unit("shop-web@1.service")).content).not.toContain(
        "ecret %",
      );
    });

    it("loses no request during a rolling update or a restart of flotillad", async () => {
      const [n1] = cluster.machines;
      n1.env["VERSION"] = "2";
      const { results, failures } = await underLoad(120_000, async () => {
        expect(await compose("up", "--build")).not.toMatch(/(db|redis|migrate)-1:/);
        await n1.restartDaemon("SIGUSR2");
      });
      expect(failures).toEqual([]);
      expect(results[0].answer).toMatch(/^200 committed 1 /);
      expect(results.at(-1).answer).toMatch(/^200 committed 2 /);
    });

    it("keeps answering when a web machine dies, and replaces its replica", async () => {
      const n3 = cluster.machines[2];
      let killedAt = 0;
      const { failures } = await underLoad(5_000, async () => {
        killedAt = Date.now();
        await n3.powerOff();
        await waitFor("three replicas on two machines", async () => {
          const states = await webStates();
          return (
            states.filter(({ machine, health }) => machine !== n3.id && health === "healthy")
              .length === 3
          );
        });
      });
      // A request that the dead machine had accepted fails only when the client gives up.
      const seconds = failures.map(({ sentAt }) => (sentAt - killedAt) / 1_000);
      console.log(
        `${failures.length} requests failed; sent at [${seconds}] s after the machine died`,
      );
    });

    it("starts in order after all machines lose power, with every committed row", async () => {
      const before = Date.now();
      await underLoad(120_000, async () => {});
      await cluster.powerOff();
      await cluster.powerOn();
      await waitFor("the replicas to start again", async () => {
        const states = (await webStates()).filter(({ changedAt }) => changedAt > before);
        expect(states.map(({ health, active }) => health ?? active)).toEqual(
          Array(3).fill("healthy"),
        );
        return true;
      });
      const stored = new Set((await query("SELECT id FROM orders")).split("\n"));
      expect(committed.length).toBeGreaterThan(50);
      expect(committed.filter((id) => !stored.has(id))).toEqual([]);
      expect(await query("SELECT count(*) FROM migrations")).toBe("1");
      await underLoad(120_000, async () => {});
    });
  },
);
