import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { it } from "vitest";
import { hasServers, loadBase } from "../compose/bases.js";
import { shellProject } from "../compose/project.js";
import { startNetworkCluster } from "../network/cluster.js";
import { underSteadyLoad } from "./steady-load.js";
import { canBackUp, passwordFile } from "./support.js";

/** 1 is a PostgreSQL table of 1 GB, and 50,000 uploads of 4 KiB. */
const SIZE = Number(process.env["SIZE"] ?? 1);
const SITE = "http://shop.example.com/cgi-bin/order";
const PSQL = "psql -h db -U postgres -v ON_ERROR_STOP=1 -qAt";
/** Each request stores an upload and a row. */
const ORDER = `#!/bin/sh
id=$(cat /proc/sys/kernel/random/uuid)
echo order >/uploads/$id
${PSQL} -c "INSERT INTO orders VALUES ('$id')" >&2 && printf 'Content-Type: text/plain\\n\\nok' ||
  printf 'Status: 500\\n\\nno database'`;

const web = () => ({
  image: "localhost/postgres",
  entrypoint: ["sh", "-c"],
  init: true,
  restart: "always",
  command: [
    `mkdir -p /www/cgi-bin; echo "$ORDER" >/www/cgi-bin/order; chmod +x /www/cgi-bin/order; exec httpd -f -p 8080 -h /www`,
  ],
  environment: { ORDER },
  stop_signal: "SIGTERM",
  volumes: ["uploads:/uploads"],
  depends_on: ["db"],
  deploy: { replicas: 2 },
  "x-flotilla": { machine: "n1", ingress: { host: "shop.example.com", port: 8080, tls: "off" } },
});
const model = (ofData: object) => ({
  services: {
    db: {
      image: "localhost/postgres",
      restart: "always",
      command: "postgres -c listen_addresses=* -c hba_file=/etc/pg_hba.conf",
      volumes: ["data:/var/lib/postgresql/data", "./pg_hba.conf:/etc/pg_hba.conf:ro"],
    },
    web: web(),
  },
  volumes: { uploads: {}, data: { "x-flotilla": ofData } },
});

// `npm run bench:pauses` runs it. SIZE=10 has ten times the data.
it.runIf(canBackUp && hasServers)(
  "prints the pauses of captures",
  { timeout: 7_200_000 },
  async () => {
    await using cluster = await startNetworkCluster({ machines: 1 });
    const [machine] = cluster.machines;
    await loadBase(cluster, "postgres");
    const settings = ["--password-file", passwordFile(cluster), "--schedule=2099-01-01"];
    await cluster.ok("backup", "configure", join(cluster.root, "repository"), ...settings);
    const files = { "pg_hba.conf": "local all all trust\nhost all all all trust\n" };
    const project = shellProject(cluster, "shop", model({}), files);
    await project.ok("flotilla compose up -d");
    const sql = (text: string) => project.ok(`flotilla compose exec -T web ${PSQL} -c "${text}"`);
    await waitFor("the database", () => sql("CREATE TABLE orders (id text)"));
    // The requests write to the same table, and so to one of its files of 1 GB.
    const rows = Math.round(SIZE * 520_000);
    await sql(
      `INSERT INTO orders SELECT repeat(md5(i::text), 60) FROM generate_series(1, ${rows}) i`,
    );
    await sql("CHECKPOINT");
    const { id } = (await cluster.api.volumes.list()).find(({ name }) => name === "shop_uploads");
    const uploads = join(machine.data, "volumes/shop_uploads", id);
    await project.ok(
      `head -c ${SIZE * 50_000 * 4_096} /dev/urandom | split -a 6 -b 4096 - ${uploads}/`,
    );
    console.log(await project.ok(`sync -f ${uploads}; du -sh ${machine.data}/volumes/shop_*`));

    async function measure(label: string, command: string): Promise<void> {
      const { result, count, failures, longestMs } = await underSteadyLoad(cluster, SITE, () =>
        project.ok(`flotilla ${command} 2>&1`),
      );
      const longest = (longestMs / 1_000).toFixed(1);
      console.log(
        `${label}: ${failures.length} of ${count} requests failed; the longest took ${longest} s`,
      );
      console.log(result.match(/^(?:paused|Estimated|warning).*/gm)?.join("\n") ?? "");
    }
    const starts = async () =>
      (await project.ok("flotilla compose logs db 2>&1")).match(/ready to accept connections/g)
        .length;

    await measure("backup", "backup run");
    await measure("checkpoint", "compose up --checkpoint");
    const [{ checkpoint }] = await cluster.api.projects.revisions("shop");
    console.log(`the checkpoint froze its writers for ${checkpoint.pausedMs} ms`);
    const before = await starts();
    // A standby needs snapshots, and only that conversion concerns the running database.
    project.write(model({ snapshots: true }));
    await measure("conversion to snapshots", "compose up");
    console.log(`the database restarted ${(await starts()) - before} time(s)`);
  },
);
