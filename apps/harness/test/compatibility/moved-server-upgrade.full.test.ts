import { join } from "node:path";
import { PATIENCE } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { FLOTILLA } from "../../src/index.js";
import { canBackUp, passwordFile } from "../backups/support.js";
import { canRunIngress } from "../ingress/pebble.js";
import { canRunLightServer, LightServer } from "../migrate/light-server.js";
import { NOTES } from "../migrate/server.js";
import { LONG, migrate, runningInDocker } from "../migrate/sides.js";
import { startSmallProjects } from "../migrate/small-projects.js";
import { Writers } from "../migrate/writers.js";
import { processesOf, untilRunIn } from "../observe.js";
import { canRunStandby, settled } from "../standby/support.js";
import { untilFinished } from "../support.js";
import { committed, UpdateSite } from "../updates/support.js";
import { hasRelease, releasedBuild } from "./release.js";

const FILES = {
  "wiki/compose.yaml": {
    services: {
      web: {
        image: NOTES,
        restart: "always",
        volumes: ["data:/data"],
        "x-flotilla": { ingress: "wiki.test 80 tls=off" },
      },
    },
    volumes: { data: { "x-flotilla": { standby: true } } },
  },
  "board/board.container": `[Container]
Image=${NOTES}
Volume=board:/data
[Service]
Restart=always
[Install]
WantedBy=default.target
[X-Flotilla]
Ingress=board.test 80 tls=off
`,
};

/** Starts three machines with the last release. The first has Docker, and that release's `flotilla`. */
async function startReleasedServer() {
  const release = await releasedBuild();
  const site = untilFinished(new UpdateSite(release));
  const server = untilFinished(await LightServer.start({ machines: 3, bin: site.launcherBin() }));
  // From now on, the launcher starts flotillad.
  for (const machine of server.cluster.machines) await machine.restartDaemon();
  server.installFlotilla(join(release, "bin/flotilla"));
  return { server, archive: site.archive("9.0.0") };
}

/** Writes to the project and the folder through the proxy of each machine. */
function writeThroughIngress(server: LightServer): Writers {
  const sites = server.cluster.machines.flatMap(({ name, ip }) =>
    ["wiki", "board"].map((site) => ({
      name: `${site}-on-${name}`,
      url: `http://${ip}/cgi-bin/rows`,
      host: `${site}.test`,
      intervalMs: 500,
    })),
  );
  return untilFinished(new Writers(server, sites));
}

it.runIf(hasRelease && canRunLightServer && canRunIngress && canRunStandby && canBackUp)(
  "updates three machines of the last release without a restart or a failed request, and can then go back to Docker",
  LONG,
  async () => {
    const { server, archive } = await startReleasedServer();
    const { cluster } = server;
    const moved = await startSmallProjects(server);
    await server.sh(migrate("from-docker"));
    server.write(FILES);
    await server.sh("cd wiki; flotilla compose up -d");
    await server.sh("flotilla start --wait board/");
    const routed = writeThroughIngress(server);
    await routed.untilServed();

    const inBoard = (script: string) => untilRunIn(cluster.api, "board", script);
    await inBoard("echo before >/data/note");
    const settings = `--password-file ${passwordFile(cluster)} --schedule=2099-01-01`;
    await server.sh(`flotilla backup configure ${join(cluster.root, "repository")} ${settings}`);
    await server.sh("flotilla backup run");
    const [{ id: backup }] = await cluster.api.backups.list();
    await inBoard("echo after >/data/note");

    const { primary, second } = await settled(cluster, "wiki_data");
    await Promise.all([moved.writers.untilServed(), routed.untilServed()]);
    const processes = await processesOf(cluster.api);
    expect(processes, "four containers and three proxies").toHaveLength(7);

    const since = Date.now();
    server.installFlotilla(FLOTILLA);
    await server.sh(`flotilla update apply --archive ${archive} --rejoin-within=${60 * PATIENCE}s`);
    expect(cluster.machines.map(committed)).toEqual(Array(3).fill(expect.stringMatching(/^9\./)));
    for (const project of ["shop", "blog", "wiki"]) {
      await server.sh(`cd ${project}; flotilla compose up -d`);
    }
    await server.sh("flotilla deploy board/");
    await server.sh("flotilla backup run");

    const standby = await settled(cluster, "wiki_data");
    expect([standby.primary.name, standby.second.name]).toEqual([primary.name, second.name]);
    expect(await processesOf(cluster.api)).toEqual(processes);
    expect([...moved.writers.failures(since), ...routed.failures(since)]).toEqual([]);
    await routed.expectNoLoss();

    await server.sh(`flotilla backup restore board --backup ${backup}`);
    expect(await inBoard("cat /data/note")).toBe("before\n");

    await server.sh(migrate("to-docker", "shop", "blog"));
    await moved.writers.expectNoLoss();
    moved.overlaps.expectNone();
    expect(await runningInDocker(server)).toEqual(["blog-web-1", "shop-web-1"]);
  },
);
