import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { isInstalled, serveImages } from "../applications/images.js";
import { postgres } from "../applications/postgres/postgres.js";
import { untilFinished } from "../support.js";
import type { Server } from "./server.js";
import { LONG, migrate, runningInDocker } from "./sides.js";
import { canRunSystemdServer, SystemdServer } from "./systemd-server.js";

const BACKUP = `#!/bin/sh
cd "$(dirname "$0")" || exit
docker compose down
tar -cf backup.tar data
docker compose up -d
`;
const AS_CRON = "env -i PATH=/usr/bin:/bin HOME=/root";

const db = {
  image: "localhost:5000/postgres:1",
  restart: "unless-stopped",
  environment: { POSTGRES_PASSWORD: "secret", PGUSER: "postgres" },
  volumes: ["./data:/var/lib/postgresql/data"],
};

/** Counts the containers in which a process of PostgreSQL runs. */
function countServers(server: Server): number {
  const namespaces = new Set<string>();
  const proc = server.pathOf("/proc");
  for (const pid of readdirSync(proc).filter((entry) => /^\d+$/.test(entry))) {
    try {
      if (readFileSync(join(proc, pid, "comm"), "utf8") === "postgres\n")
        namespaces.add(readlinkSync(join(proc, pid, "ns/pid")));
    } catch {
      // The process has exited.
    }
  }
  return namespaces.size;
}

it.runIf(canRunSystemdServer && isInstalled(postgres))(
  "a nightly script never starts a second PostgreSQL on the moved data",
  LONG,
  async () => {
    const server = untilFinished(await SystemdServer.start());
    await server.installFlotilla();
    const registry = await serveImages(server.host, server.scratch);
    await server.dockerUp("shop", { services: { db } }).finally(() => registry.kill());
    server.write({ "shop/backup.sh": BACKUP });
    await server.sh(`chmod +x shop/backup.sh; mkdir -p /etc/cron.d
      echo '0 3 * * * root /srv/shop/backup.sh' >/etc/cron.d/backup`);

    const psql = "docker compose -p shop exec -T db psql -h 127.0.0.1 -Atc";
    const answers = async () => (await server.attempt(`${psql} 'SELECT 1'`)).code === 0;
    async function query(sql: string): Promise<string> {
      await waitFor("PostgreSQL", answers, { intervalMs: 1_000 });
      return server.sh(`${psql} '${sql}'`);
    }
    await query("CREATE TABLE nights (night int)");

    let most = 0;
    const watch = setInterval(() => {
      try {
        most = Math.max(most, countServers(server));
      } catch {
        // The server is booting.
      }
    }, 50);
    onTestFinished(() => clearInterval(watch));

    expect.soft(await server.sh(migrate("from-docker"))).not.toContain("backup.sh");

    const evenings = [
      async () => undefined,
      () => server.sh("docker system prune --all --force"),
      () => server.reboot(),
    ];
    for (const [night, evening] of evenings.entries()) {
      await evening();
      await query(`INSERT INTO nights VALUES (${night})`);
      await server.sh(`${AS_CRON} shop/backup.sh`);
      expect(await runningInDocker(server)).toEqual([]);
      // The script has stopped the database for its copy.
      expect(await server.sh("tar -tf shop/backup.tar")).not.toContain("postmaster.pid");
    }
    expect(await query("SELECT night FROM nights")).toBe("0\n1\n2");

    // Neither a Compose that bypasses the plug-in nor a user without access to Docker starts it.
    await server.sh("flotilla image save localhost:5000/postgres:1 | docker load");
    await server.fails("cd shop; /usr/libexec/docker/cli-plugins/docker-compose up -d");
    const asUser = "setpriv --reuid nobody --regid nogroup --clear-groups env HOME=/tmp";
    expect(await server.fails(`cd shop; ${asUser} docker compose up -d`)).toContain(
      "may use Docker",
    );
    expect(most).toBe(1);

    await server.sh("flotillad uninstall");
    expect(await server.sh("find /usr/local/lib -name 'docker*'")).toBe("");
    await server.sh("cd shop; docker compose up -d");
    expect(await query("SELECT night FROM nights")).toBe("0\n1\n2");

    // The kept data directory still has the project's units.
    expect(await server.fails("flotillad init")).toContain("hint: run docker stop shop-db-1,");
    await server.sh("docker stop shop-db-1; flotillad init");
    await server.sh(
      "cd shop; flotilla compose down; flotilla migrate to-docker --release --yes shop",
    );
    await server.sh("cd shop; docker compose up -d");
    expect(await query("SELECT night FROM nights")).toBe("0\n1\n2");
    expect(most).toBe(1);
  },
);
