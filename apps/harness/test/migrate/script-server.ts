import { cpSync } from "node:fs";
import { join } from "node:path";
import { untilFinished } from "../support.js";
import { NOTES } from "./server.js";
import { SystemdServer } from "./systemd-server.js";

/** It has the file /files/running only while it runs, so an archive shows whether it was stopped. */
const RUN = "trap 'rm /files/running; exit' TERM; touch /files/running; echo up; sleep 1d & wait";

const service = (folder: string, keys: { volumes?: string[] } & Record<string, unknown> = {}) => ({
  image: NOTES,
  restart: "unless-stopped",
  command: ["sh", "-c", RUN],
  ...keys,
  volumes: [`./${folder}:/files`, ...(keys.volumes ?? [])],
});

/** Starts a server with three projects under Docker, and the user ann of the group docker. */
export async function startScriptServer(binds: readonly string[] = []): Promise<SystemdServer> {
  const server = untilFinished(await SystemdServer.start(binds));
  await server.installFlotilla();
  cpSync(join(import.meta.dirname, "nightly"), server.pathOf("/opt/nightly"), { recursive: true });
  await server.sh("useradd --create-home --groups docker ann; useradd --create-home bob");

  server.write({
    "shop/.env": "DB_FILE=/db/rows\n",
    "shop/uploads/photo": "photo\n",
    "wiki/pages/page": "page\n",
    "metrics/series/cpu": "cpu\n",
  });
  const db = { container_name: "shop-db", env_file: ".env", volumes: ["db:/db"] };
  await server.dockerUp("shop", {
    services: { db: service("state", db), web: service("uploads", { depends_on: ["db"] }) },
    volumes: { db: {} },
  });
  const labels = { backup: "true" };
  await server.dockerUp("wiki", { services: { app: service("pages", { labels }) } });
  await server.dockerUp("metrics", { services: { store: service("series", { labels }) } });
  return server;
}

/** Returns the command that runs a script as cron does, with the user's present groups. */
export function asCron(user: string, script: string): string {
  const variables = `PATH=/usr/bin:/bin HOME="$(echo ~${user})"`;
  const quoted = `'${`cd; ${script}`.replaceAll("'", "'\\''")}'`;
  return `setpriv --reuid ${user} --regid ${user} --init-groups env -i ${variables} sh -ec ${quoted}`;
}
