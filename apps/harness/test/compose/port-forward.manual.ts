// Dumps a database of 500 MB through port-forward, and through a published port.
import { expect, it } from "vitest";
import { startNetworkCluster } from "../network/cluster.js";
import { untilFinished } from "../support.js";
import { loadBase } from "./bases.js";
import { forward } from "./forwarding.js";
import { shellProject } from "./project.js";

const FILL = `create table rows as select i, repeat(md5(i::text), 16) from generate_series(1, 1000000) i`;

it("pg_dump through port-forward", { timeout: 900_000 }, async () => {
  const cluster = untilFinished(await startNetworkCluster({ machines: 1 }));
  await loadBase(cluster, "postgres");
  const db = {
    image: "localhost/postgres",
    ports: ["5432:5432"],
    command: "postgres -c listen_addresses=* -c hba_file=/etc/pg_hba.conf",
    volumes: ["data:/var/lib/postgresql/data", "./pg_hba.conf:/etc/pg_hba.conf"],
  };
  const shop = shellProject(
    cluster,
    "shop",
    { services: { db }, volumes: { data: {} } },
    { "pg_hba.conf": "host all postgres all trust\n" },
    { isRemote: true },
  );
  Object.assign(shop.env, { PGUSER: "postgres" });
  const direct = `-h ${cluster.machines[0].ip}`;
  await shop.ok(
    `flotilla compose up -d; timeout 60 sh -c 'until pg_isready ${direct}; do sleep 1; done'`,
  );
  await shop.ok(`psql ${direct} -c '${FILL}' -c vacuum -c checkpoint`);
  const { port } = await forward(shop, "db :5432");
  const sums = new Set<string>();
  const rows = [];
  for (let round = 0; round < 3; round++) {
    for (const [way, flags] of Object.entries({ direct, forwarded: `-h 127.0.0.1 -p ${port}` })) {
      const start = performance.now();
      let sum: string | undefined;
      const dump = shop
        .ok(`pg_dump ${flags} | grep -v '^.\\(un\\)\\?restrict ' | cksum`)
        .then((text) => {
          sum = text;
        });
      let slowestMs = 0;
      while (sum === undefined) {
        const asked = performance.now();
        await cluster.api.health();
        slowestMs = Math.max(slowestMs, Math.round(performance.now() - asked));
        await Promise.race([dump, new Promise((resolve) => setTimeout(resolve, 50))]);
      }
      sums.add(sum);
      const megabytes = Math.round(Number(sum.split(" ")[1]) / 1e6);
      const perSecond = Math.round((1_000 * megabytes) / (performance.now() - start));
      rows.push({ way, megabytes, perSecond, "slowest health check, ms": slowestMs });
    }
  }
  console.table(rows);
  expect(sums.size).toBe(1);
});
