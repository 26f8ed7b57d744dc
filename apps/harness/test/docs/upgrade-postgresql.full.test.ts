import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PATIENCE } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { shellProject } from "../compose/project.js";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { hasPostgresImages, loadPostgres } from "./postgres-images.js";
import { linePattern, readPage, stepsOf } from "./steps.js";

const GUIDE = readPage("docs/data/upgrade-postgresql.md");
const sectionOf = (title: string) =>
  GUIDE.split(/^## /m).find((text) => text.startsWith(`${title}\n`));
const commandsOf = (title: string) => stepsOf(sectionOf(title)).filter((step) => "command" in step);

const BEFORE = {
  services: {
    db: {
      image: "postgres:15",
      restart: "always",
      environment: { POSTGRES_USER: "shop", POSTGRES_PASSWORD: "secret" },
      volumes: ["data:/var/lib/postgresql/data"],
      healthcheck: { test: "pg_isready -h 127.0.0.1 -U shop", interval: "1s", retries: 240 },
    },
    web: {
      image: "postgres:15",
      command: "sleep 1d",
      init: true,
      stop_signal: "SIGKILL",
      restart: "always",
      environment: { PGHOST: "db", PGUSER: "web", PGPASSWORD: "other", PGDATABASE: "shop" },
      depends_on: { db: { condition: "service_healthy" } },
    },
  },
  volumes: { data: {} },
};

const changes = parse(/```yaml\n(.*?)```/s.exec(GUIDE)[1]).services;
const { depends_on: _, ...lastingChanges } = changes.db;
const withServices = ({ db, ...jobs }) => ({
  ...BEFORE,
  services: { ...BEFORE.services, ...jobs, db: { ...BEFORE.services.db, ...db } },
});
const DURING = withServices(changes);
const AFTER = withServices({ db: lastingChanges });

/** It has a granted role, a setting, an extension, and a row that looks like the line that the script deletes. */
const SCHEMA = `CREATE ROLE clerks;
CREATE ROLE web LOGIN PASSWORD 'other' IN ROLE clerks;
ALTER SYSTEM SET work_mem = '7MB';
CREATE EXTENSION citext;
CREATE TABLE orders (id serial PRIMARY KEY, item citext);
CREATE TABLE notes AS SELECT 'CREATE ROLE shop;' AS note;
GRANT ALL ON orders, orders_id_seq, notes TO clerks;
\\connect postgres
CREATE TABLE visits AS SELECT generate_series(1, 100) AS id;
GRANT ALL ON visits TO clerks;
`;
const ORDER =
  "INSERT INTO orders (item) SELECT 'größe ' || random() FROM generate_series(1, 5000);";
const CONTENTS = `SELECT count(*), md5(string_agg(id || item, '' ORDER BY id)) FROM orders;
SELECT * FROM notes;
SHOW work_mem;
\\connect postgres
SELECT count(*) FROM visits;
`;

describe.runIf(canRunNetworkCluster && hasPostgresImages)(
  "the guide to a major upgrade of PostgreSQL",
  { timeout: 600_000 * PATIENCE },
  () => {
    let cluster: NetworkCluster;

    beforeAll(async () => {
      cluster = await startNetworkCluster({ machines: 1, flags: ["--ingress=false"] });
      await loadPostgres(cluster.api, 15);
      await loadPostgres(cluster.api, 18);
    }, 600_000);

    afterAll(() => cluster?.[Symbol.asyncDispose]());

    /** Starts the shop on version 15, with rows, and edits its files as the guide says. */
    async function startShop(name: string, { isRemote = false } = {}) {
      const shop = shellProject(cluster, name, BEFORE, {}, { isRemote });
      const psql = (service: string, sql: string, options = "") =>
        shop.ok(
          `flotilla compose exec -T ${service} psql -qAt -v ON_ERROR_STOP=1 ${options} <<'END'\n${sql}\nEND`,
        );
      const asAdmin = (sql: string) => psql("db", sql, "-U shop");
      const asWeb = (sql: string) => psql("web", sql);

      await shop.ok("flotilla compose up");
      await asAdmin(`${SCHEMA}SELECT pg_reload_conf();`);
      await asWeb(ORDER);
      for (const step of stepsOf(sectionOf("Add the jobs"))) {
        if ("file" in step) writeFileSync(join(shop.directory, step.file), `${step.text}\n`);
      }
      shop.write(DURING);

      return {
        ...shop,
        asAdmin,
        order: () => asWeb(ORDER),
        contents: () => asWeb(CONTENTS),
        major: async () => Number.parseInt(await asWeb("SHOW server_version;"), 10),
        /** Runs a section's commands, which must print its lines. `revision` is that of the checkpoint. */
        async follow(title: string, revision = 1): Promise<void> {
          const localize = (text: string) =>
            text.replaceAll("shop", name).replace(/(?<=revision |--data )1\b/, `${revision}`);
          expect(commandsOf(title)).not.toEqual([]);
          for (const { command, output } of commandsOf(title)) {
            const printed = await shop.ok(`echo y | ${localize(command)} 2>&1`);
            for (const line of output) expect(printed).toMatch(linePattern(localize(line)));
          }
        },
      };
    }

    const [STOP, UP] = commandsOf("Upgrade").map(({ command }) => command);

    it("keeps every row, and can go back after the jobs are removed", async () => {
      const shop = await startShop("shop");
      const before = await shop.contents();
      expect(before).toMatch(/^5000\|\w{32}\nCREATE ROLE shop;\n7MB\n100\n$/);

      await shop.asAdmin("COPY orders TO '/var/lib/postgresql/data/orders.csv';");

      await shop.follow("Upgrade");
      expect([await shop.major(), await shop.contents()]).toEqual([18, before]);
      const kept = await shop.ok("flotilla compose exec -T db ls -A /var/lib/postgresql");
      expect(kept).toBe("18\norders.csv\n");
      await shop.order();
      const after = await shop.contents();

      shop.write(AFTER);
      rmSync(join(shop.directory, "upgrade.sh"));
      await shop.follow("Remove the jobs");
      expect([await shop.major(), await shop.contents()]).toEqual([18, after]);

      await shop.follow("Go back");
      expect([await shop.major(), await shop.contents()]).toEqual([15, before]);
    });

    it("goes back with every row after a failed load, and succeeds at the next attempt", async () => {
      const shop = await startShop("retried", { isRemote: true });
      // Version 17 has removed this extension.
      await shop.asAdmin("CREATE EXTENSION adminpack;");
      const before = await shop.contents();

      const failed = await shop.ok(`${STOP}; ! ${UP} 2>&1`);
      expect(failed).toContain('extension "adminpack" is not available');
      expect(failed).toContain("run flotilla compose -p retried rollback --data 1\n");
      expect(await shop.ok("flotilla compose ps -q")).toBe("");

      // Neither version starts on what the jobs have left.
      const startOn = (job: string) =>
        shop.ok(
          `! flotilla compose run --rm -T --no-deps -e POSTGRES_PASSWORD=x ${job} postgres 2>&1`,
        );
      expect(await startOn("dump")).toContain("could not find the database system");
      expect(await startOn("load")).toContain("there appears to be PostgreSQL data");

      await shop.follow("Go back");
      expect([await shop.major(), await shop.contents()]).toEqual([15, before]);

      await shop.asAdmin("DROP EXTENSION adminpack;");
      await shop.order();
      const later = await shop.contents();
      await shop.follow("Upgrade", 3);
      expect([await shop.major(), await shop.contents()]).toEqual([18, later]);
    });

    it("leaves a running database alone, and loses none of its later rows", async () => {
      const shop = await startShop("running");
      expect(await shop.ok(`! ${UP} 2>&1`)).toContain("db is running");
      await shop.order();
      const before = await shop.contents();

      await shop.follow("If a job fails");
      await shop.follow("Upgrade", 3);
      expect([await shop.major(), await shop.contents()]).toEqual([18, before]);
      await shop.follow("Go back", 3);
      expect([await shop.major(), await shop.contents()]).toEqual([15, before]);
    });
  },
);
