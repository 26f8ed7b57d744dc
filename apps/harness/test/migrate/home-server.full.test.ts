import { PATIENCE } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { untilFinished } from "../support.js";
import { canRunHomeServer, HOME_PROJECTS, startHomeProjects } from "./home-projects.js";
import { dockerState, migrate, OverlapWatch, runningInDocker } from "./sides.js";
import { SystemdServer } from "./systemd-server.js";
import { Writers } from "./writers.js";

/** Lists Flotilla's containers, through its Docker API, with the time of their start. */
const STARTS = `export DOCKER_HOST=unix:///var/lib/flotilla/docker.sock
for id in $(docker ps -q); do docker inspect -f '{{.Name}} {{.State.StartedAt}}' $id; done | sort`;

/** At its start, Docker waits only 5 s for a container whose network another one shares (moby/moby#50326). */
const START_WHAT_DOCKER_GAVE_UP = `docker inspect -f '{{.Name}} {{.State.Error}}' $(docker ps -aq) |
awk '/cannot join network.* of a non running container/ { print $1 }' | xargs -r docker start`;

it.runIf(canRunHomeServer)(
  "moves 12 projects there and back under writes, with a reboot after each way",
  { timeout: 1_800_000 * PATIENCE },
  async () => {
    const server = untilFinished(await SystemdServer.start());
    const writers = untilFinished(new Writers(server, await startHomeProjects(server)));
    const overlaps = untilFinished(new OverlapWatch(server));
    async function expectServing(cli: "docker" | "flotilla"): Promise<void> {
      await writers.expectNoLoss();
      overlaps.expectNone();
      expect(await server.sh("getent hosts server.home")).toContain(server.ip);
      const lookUp = `cd bound; ${cli} compose exec -T web nslookup server.home.`;
      expect(await server.sh(lookUp)).toContain(server.ip);
    }
    await server.installFlotilla();
    await expectServing("docker");
    const before = await dockerState(server);
    const containers = await runningInDocker(server);

    await server.sh(migrate("from-docker"));
    await expectServing("flotilla");
    const starts = await server.sh(STARTS);
    expect(starts.split("\n")).toHaveLength(containers.length);
    for (const name of HOME_PROJECTS) await server.sh(`cd ${name}; flotilla compose up`);
    expect(await server.sh(STARTS)).toBe(starts);

    await server.reboot();
    await expectServing("flotilla");
    expect(await runningInDocker(server)).toEqual([]);

    await server.sh(migrate("to-docker"));
    await expectServing("docker");
    expect(await dockerState(server)).toBe(before);

    await server.reboot();
    const givenUp = await server.sh(START_WHAT_DOCKER_GAVE_UP);
    if (givenUp !== "") console.log(`Docker did not start ${givenUp}`);
    await expectServing("docker");
    expect(await dockerState(server)).toBe(before);
    expect(await server.sh(STARTS)).toBe("");
  },
);
