import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { untilFinished } from "../support.js";
import { canRunLightServer, LightServer } from "./light-server.js";
import { NOTES } from "./server.js";
import {
  dockerState,
  LONG,
  migrate,
  notes,
  OverlapWatch,
  runningInDocker,
  runningNotes,
} from "./sides.js";
import { siteAt, Writers } from "./writers.js";

const DOCKER_TREE = join(REPOSITORY, ".cache/docker-root-debian-12");
const hasTree = existsSync(DOCKER_TREE);
if (!hasTree) console.warn("skipped: needs scripts/unpack-docker.sh --debian-12");

const OLD = {
  version: "3.8",
  services: {
    web: notes("old", {
      environment: { STORES: "/data /named /bound" },
      volumes: ["named:/named", "./bound:/bound"],
    }),
  },
  volumes: { named: {} },
};

/** It looks up the name that Compose 1 has given the backend, for each connection. */
const PROXY = {
  version: "3.8",
  services: {
    proxy: {
      image: NOTES,
      command: "nc -ll -p 80 -e nc old_web_1 80",
      stop_signal: "SIGKILL",
      ports: ["8001:80"],
      restart: "unless-stopped",
    },
  },
  networks: { default: { name: "old_default", external: true } },
};

const subProject = (keys: object = {}) => ({
  version: "2.4",
  services: { web: notes("sub", { ports: ["8002:80"], volumes: ["./rows:/data"], ...keys }) },
});

const EACH_UP = `(cd old; docker-compose up -d)
(cd proxy; docker-compose up -d)
(cd wiki; docker-compose -f sub/docker-compose.yml up -d)`;

const CONTAINERS = ["old_web_1", "proxy_proxy_1", "sub_web_1"];

it.runIf(canRunLightServer && hasTree)(
  "moves the projects of Docker 20.10 and docker-compose 1.29 there and back",
  LONG,
  async () => {
    const server = untilFinished(await LightServer.start({ docker: {}, dockerTree: DOCKER_TREE }));
    expect(await server.sh("docker version -f '{{.Server.Version}}'")).toMatch(/^20\.10\./);
    expect(await server.sh("docker-compose version --short")).toMatch(/^1\.29\./);
    await server.fails("docker compose version");
    server.write({
      "old/docker-compose.yml": OLD,
      "proxy/docker-compose.yml": PROXY,
      "wiki/sub/docker-compose.yml": subProject(),
    });
    await server.sh(EACH_UP);
    const before = await dockerState(server);
    const sites = [siteAt(server, "old", 8001), siteAt(server, "sub", 8002)];
    const writers = untilFinished(new Writers(server, sites));
    const overlaps = untilFinished(new OverlapWatch(server));
    await writers.untilServed();

    async function expectServed(inDocker: readonly string[]): Promise<void> {
      await writers.expectNoLoss();
      overlaps.expectNone();
      expect(runningNotes(server)).toEqual(["old", "sub"]);
      expect(await runningInDocker(server)).toEqual(inDocker);
    }

    // The first way back starts the old containers.
    await server.sh(migrate("from-docker"));
    await expectServed([]);
    await server.sh(migrate("to-docker"));
    await expectServed(CONTAINERS);
    expect(await dockerState(server)).toBe(before);

    // The user's own commands reach Flotilla, and the printed ones delete Docker's copy.
    const output = await server.sh(migrate("from-docker"));
    server.write({ "wiki/sub/docker-compose.yml": subProject({ environment: { MODE: "new" } }) });
    await server.sh(`(cd proxy; docker-compose down)\n${EACH_UP}`);
    await expectServed([]);
    const commands = output.split("To free that space later, run:\n")[1].match(/^ {2}\S.*/gm);
    expect(commands).toHaveLength(3);
    await server.sh(commands.join("\n"));
    expect(await server.sh("docker ps -aq; docker volume ls -qf name=old_named")).toBe("");
    await expectServed([]);

    // So the second way back needs docker-compose, which must take the containers for its own.
    await server.sh(migrate("to-docker"));
    await expectServed(CONTAINERS);
    expect(await server.sh("docker exec sub_web_1 sh -c 'echo $MODE'")).toBe("new");
    const ids = await server.sh("docker ps -q");
    await server.sh(EACH_UP);
    expect(await server.sh("docker ps -q")).toBe(ids);
  },
);
