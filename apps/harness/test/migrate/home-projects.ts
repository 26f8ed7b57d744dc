import { cpSync, existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { isInstalled, serveImages } from "../applications/images.js";
import { postgres } from "../applications/postgres/postgres.js";
import { Project } from "../applications/project.js";
import { vpn } from "../applications/vpn/vpn.js";
import { wordpress } from "../applications/wordpress/wordpress.js";
import { assemblePrograms, TRAEFIK } from "../docker-api/clients.js";
import { canRunSystemdServer, type SystemdServer } from "./systemd-server.js";
import { type Site, siteAt } from "./writers.js";

const FILES = join(import.meta.dirname, "home");
/** For these, home/ has only an override that adds a route and a page for rows. */
const APPLICATIONS = [postgres, wordpress, vpn];
const ROUTED = ["postgres", "sqlite", "vpn", "anonymous", "replicas", "media"];

export const HOME_PROJECTS = readdirSync(FILES);
export const canRunHomeServer =
  canRunSystemdServer &&
  existsSync(TRAEFIK) &&
  APPLICATIONS.every((application) => isInstalled(application, "sqlite3"));

/** Starts the projects of home/ under Docker. Afterwards, no image registry is left to pull from. */
export async function startHomeProjects(server: SystemdServer): Promise<Site[]> {
  const root = server.pathOf("/srv");
  const engine = { host: server.host, root, enter: server.enter, cli: [...server.enter, "docker"] };
  cpSync(FILES, root, { recursive: true });
  server.write({ "dns/.env": `VERSION=1\nADDRESS=${server.ip}\n` });
  assemblePrograms(join(root, "proxy/programs"), { traefik: TRAEFIK });
  assemblePrograms(join(root, "sqlite/programs"), { sqlite3: "/usr/bin/sqlite3" });
  const projects = APPLICATIONS.map((application) => ({
    application,
    project: new Project(engine, application),
  }));
  for (const { application, project } of projects) await application.prepare?.(project);

  const registry = await serveImages(server.host, server.scratch);
  try {
    await server.sh("docker network create proxy; docker volume create library");
    for (const name of HOME_PROJECTS) {
      await server.sh(`cd ${name}; docker compose --progress quiet up -d`);
    }
  } finally {
    await registry.kill();
  }
  for (const { application, project } of projects) await application.install?.(project);

  const sites = [
    ...ROUTED.map((name) => ({ ...siteAt(server, name, 80), host: `${name}.test` })),
    { name: "wordpress", url: `http://${server.ip}/rows.php`, host: "wordpress.test" },
    siteAt(server, "bound", 8001),
    siteAt(server, "host", 8002),
    siteAt(server, "fixed", 8003),
  ];
  return sites.map((site) => ({ ...site, intervalMs: 1_000 }));
}
