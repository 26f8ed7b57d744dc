// A wiki with PostgreSQL and a volume, whose vendor releases images that damage both.
import { waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import { hasServers, loadBase } from "../compose/bases.js";
import { shellProject } from "../compose/project.js";
import { startClientRegistry } from "../images/client-registry.js";
import { canRunImages } from "../images/support.js";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilFinished } from "../support.js";

/** On the test network's client, which gets the address after that of the machine. */
const REGISTRY = "10.77.0.2:5000";
const IMAGE = `${REGISTRY}/wiki:stable`;
const ROWS = 5_000;
const SLOWLY = { timeoutMs: 240_000, intervalMs: 1_000 };

const DAMAGE = `psql -c "DELETE FROM pages WHERE id % 2 = 0; UPDATE pages SET body = ''"; rm -f /media/1*; echo >/media/2`;
/** The start scripts of the vendor's releases. The health check waits for /tmp/ready. */
const SERVE = ": >/tmp/ready; exec sleep 9999";
const RELEASES = { good: SERVE, silent: `${DAMAGE}; ${SERVE}`, crashing: `${DAMAGE}; exit 1` };

const model = {
  services: {
    db: {
      image: "localhost/postgres",
      command: "postgres -c listen_addresses=* -c hba_file=/etc/pg_hba.conf",
      volumes: ["data:/var/lib/postgresql/data", "./pg_hba.conf:/etc/pg_hba.conf:ro"],
      healthcheck: { test: "pg_isready -h 127.0.0.1 -U postgres", interval: "1s", retries: 240 },
    },
    wiki: {
      image: IMAGE,
      user: "0",
      stop_signal: "SIGKILL",
      environment: { PGHOST: "db", PGUSER: "postgres" },
      volumes: ["media:/media"],
      healthcheck: { test: "test -e /tmp/ready", interval: "1s", retries: 240 },
      depends_on: { db: { condition: "service_healthy" } },
    },
  },
  volumes: { data: {}, media: {} },
};

export const canRunWiki = canRunNetworkCluster && canRunImages && hasServers;

/** Deploys the good release with default settings, on a cluster that lasts until the test ends. */
export async function startWiki() {
  const flags = ["--ingress=false", `--insecure-registries=${REGISTRY}`];
  const cluster = untilFinished(await startNetworkCluster({ machines: 1, flags }));
  untilFinished(await startClientRegistry(cluster, REGISTRY));
  await loadBase(cluster, "postgres");

  // The vendor builds under other names, so the project learns of a release only from the registry.
  const vendor = shellProject(
    cluster,
    "vendor",
    {},
    {
      Dockerfile: 'FROM localhost/postgres\nCOPY start /start\nENTRYPOINT ["sh", "/start"]',
      ...RELEASES,
    },
  );
  const release = (name: keyof typeof RELEASES) =>
    vendor
      .ok(`cp ${name} start; flotilla image build -t ${REGISTRY}/wiki:${name} .
        flotilla image push ${REGISTRY}/wiki:${name}`)
      .then(() => moveTag(name));
  async function moveTag(name: string): Promise<void> {
    const type = "application/vnd.oci.image.manifest.v1+json";
    const url = `http://${REGISTRY}/v2/wiki/manifests`;
    const script = `curl -fsS -H 'Accept: ${type}' ${url}/${name} |
        curl -fsS -X PUT -H 'Content-Type: ${type}' --data-binary @- ${url}/stable`;
    expect(await cluster.onClient("sh", "-c", script)).toMatchObject({ code: 0, stderr: "" });
  }

  const files = { "pg_hba.conf": "host all all all trust\n" };
  const wiki = shellProject(cluster, "wiki", model, files);
  const psql = "flotilla compose exec -T db psql -h 127.0.0.1 -U postgres -Atc";
  const contents = () =>
    wiki.ok(`${psql} "SELECT count(*), md5(string_agg(id || body, '' ORDER BY id)) FROM pages"
        flotilla compose exec -T wiki sh -c 'cd /media; md5sum *'`);
  const addRows = (from: number) =>
    wiki.ok(`${psql} "INSERT INTO pages SELECT id, md5(id::text) FROM generate_series(${from}, ${from + ROWS - 1}) id"
        flotilla compose exec -T wiki sh -c 'for n in 1 2 3; do echo ${from} >/media/$n-${from}; done'`);

  await release("good");
  await wiki.ok(`flotilla compose up -d --wait
      ${psql} "CREATE TABLE pages (id int PRIMARY KEY, body text)"`);

  let rows = 0;
  return {
    cluster,
    wiki,
    contents,
    /** Adds rows and files, and returns the contents with them. */
    async write() {
      await addRows(rows + 1);
      rows += ROWS;
      const written = await contents();
      expect(written).toContain(`${rows}|`);
      return written;
    },
    /** Releases an image, runs the nightly job, and waits until the image has deleted half of the rows. */
    async nightlyWith(name: "silent" | "crashing") {
      await release(name);
      const result = await wiki.run("flotilla compose pull && flotilla compose up -d 2>&1");
      const count = () => wiki.ok(`${psql} "SELECT count(*) FROM pages"`);
      await waitFor("the damage", async () => Number(await count()) === rows / 2, SLOWLY);
      return result;
    },
  };
}
