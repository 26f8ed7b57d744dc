// The server that the screenshots show: first empty, then healthy, and then broken.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { passwordFile } from "../../backups/support.js";
import { shellProject } from "../../compose/project.js";
import { writeFolder } from "../../folders/support.js";
import { BUSYBOX, type NetworkCluster } from "../../network/cluster.js";
import { publish, REGISTRY } from "../registry.js";

const SERVE = `i=0; [ -d /data ] && head -c 9000000 /dev/urandom >/data/rows
echo 'Listening on port 80'
while :; do i=$((i+1)); echo "GET /api/items/$i 200 in $((i % 7 + 2)) ms"; sleep 3; done`;
/** It works until the file /data/broken exists. */
const FRAGILE = `echo 'Applying migrations'; sleep 1; until [ -e /data/broken ]; do sleep 1; done
echo 'FATAL: database "paperless" does not exist'; exit 3`;

const service = (image, more = {}, script = SERVE) => ({
  image: `${REGISTRY}/${image}`,
  command: ["sh", "-c", script],
  restart: "always",
  stop_grace_period: "100ms",
  ...more,
});
const site = (name) => ({
  labels: {
    [`traefik.http.routers.${name}.rule`]: `Host(\`${name}.home.example\`)`,
    [`traefik.http.routers.${name}.tls`]: "true",
  },
});
const HEALTHY = {
  healthcheck: { test: "true", interval: "30s", start_interval: "1s", start_period: "1m" },
};

const PROJECTS = {
  immich: {
    services: {
      server: service("immich:release", {
        ...site("photos"),
        ...HEALTHY,
        secrets: ["db_password"],
      }),
      database: service("postgres:16", { volumes: ["database:/data"], ...HEALTHY }),
      redis: service("redis:7"),
    },
    volumes: { database: {} },
    secrets: { db_password: { file: "password.txt" } },
  },
  jellyfin: {
    services: {
      jellyfin: service("jellyfin:10", { ports: ["8096:80"], volumes: ["/mnt/jellyfin:/config"] }),
    },
  },
  downloads: {
    services: {
      vpn: service("gluetun:3", { ports: ["9091:80"] }),
      client: service("transmission:4", { network_mode: "service:vpn" }),
    },
  },
  paperless: {
    services: {
      web: service("paperless:2", { ...site("docs"), volumes: ["data:/data"] }, FRAGILE),
      broker: service("redis:7"),
    },
    volumes: { data: {} },
  },
  vaultwarden: { services: { server: service("vaultwarden:1", { ...site("vault"), ...HEALTHY }) } },
};

const FOLDER = {
  "editor.container": `[Container]\nImage=${BUSYBOX}\nExec=sleep 9999\nStopTimeout=1\nPublishPort=8443:443\n`,
  "indexer.service":
    "[Unit]\nDescription=Search index\n[Service]\nExecStart=/bin/sh -c 'echo indexing; exec sleep 9999'\n",
  "export.service":
    "[Unit]\nDescription=Nightly export\n[Service]\nType=oneshot\nExecStart=/bin/true\n",
  "export.timer": "[Timer]\nOnCalendar=03:00\n",
};

/** Writes maps in block style, so that the tab Files shows a usual Compose file. */
function yamlOf(map: object, indent = ""): string {
  const lines = Object.entries(map).map(([key, value]) =>
    value.constructor === Object
      ? `${indent}${key}:\n${yamlOf(value, `${indent}  `)}`
      : `${indent}${key}: ${JSON.stringify(value)}\n`,
  );
  return lines.join("");
}

/** Deploys five Compose projects, and backs them up to `repository`. One image has a successor. */
export async function deployProjects(cluster: NetworkCluster, repository: string): Promise<void> {
  const services = Object.values(PROJECTS).flatMap((model) => Object.values(model.services));
  for (const image of new Set(services.map(({ image }) => image))) await publish(cluster, image, 1);
  await cluster.machines[0].exec("sh", "-c", "mount -t tmpfs tmpfs /mnt; mkdir /mnt/jellyfin");

  const files = { "password.txt": "secret" };
  const deployments = Object.entries(PROJECTS).map(([name, model]) => {
    const { directory, ok } = shellProject(cluster, name, {}, files);
    const text = yamlOf({ name, ...model });
    writeFileSync(join(directory, "compose.yaml"), text.replaceAll("$", "$$$$"));
    return ok("flotilla compose up -d");
  });
  await Promise.all(deployments);

  await publish(cluster, PROJECTS.immich.services.server.image, 2);
  await cluster.ok("backup", "configure", repository, "--password-file", passwordFile(cluster));
  await cluster.ok("backup", "run");
}

/** Makes one service crash again and again, stops a project, and takes another down. */
export async function breakProjects(cluster: NetworkCluster): Promise<void> {
  await cluster.ok("compose", "-p", "paperless", "exec", "-T", "web", "touch", "/data/broken");
  await cluster.ok("compose", "-p", "downloads", "stop");
  await cluster.ok("compose", "-p", "vaultwarden", "down");
  await waitFor("the crash loop", async () =>
    (await cluster.api.doctor()).findings.some(({ code }) => code === "unit-restarting"),
  );
}

/** Starts a folder of units with a container, a plain service and a timer. */
export async function deployFolder(cluster: NetworkCluster): Promise<void> {
  await cluster.loadBusybox();
  await cluster.ok("start", writeFolder(join(cluster.root, "notes"), FOLDER));
}
