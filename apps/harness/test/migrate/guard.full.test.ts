import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { untilFinished } from "../support.js";
import { canRunLightServer, IMAGE_STORES, LightServer } from "./light-server.js";
import type { Server } from "./server.js";
import {
  changedByUp,
  LONG,
  migrate,
  notes,
  OverlapWatch,
  runningInDocker,
  runningNotes,
} from "./sides.js";

const PLUGINS = "/usr/local/lib/docker/cli-plugins";
/** It stands for any Compose that the guard has not wrapped. */
const REAL = "FLOTILLA_GUARD=off docker compose";

const guardFinding = async (server: Server) =>
  JSON.parse((await server.attempt("flotilla doctor -o json")).output).find(
    ({ code }) => code === "docker-guard-missing",
  );

it.runIf(canRunLightServer)(
  "Docker cannot run a moved project until it is back",
  LONG,
  async () => {
    const server = untilFinished(await LightServer.start());
    await server.dockerUp("shop", {
      services: { web: notes("shop", { volumes: ["named:/named", "./bound:/bound"] }) },
      volumes: { named: {} },
    });
    await server.dockerUp("lan", {
      services: {
        host: notes("host", { network_mode: "host" }),
        bridge: notes("bridge", { network_mode: "bridge" }),
      },
    });
    await server.dockerUp("other", { services: { web: notes("other") } });
    const all = ["bridge", "host", "other", "shop"];
    const overlaps = untilFinished(new OverlapWatch(server));
    // The user has installed a plug-in of their own.
    const own = '#!/bin/sh\nexec /usr/libexec/docker/cli-plugins/docker-compose "$@"';
    server.write({ own });
    await server.sh(`install -D own ${PLUGINS}/docker-compose`);

    const plan = await server.sh(migrate("from-docker", "shop", "lan"));
    expect(plan).toMatch(/guard .*cli-plugins\/docker-compose.*kept as \S+original-docker-compose/);
    expect(plan).toMatch(/note +lan +no moved network blocks lan-\w+-1, lan-\w+-1/);
    expect(await guardFinding(server)).toBeUndefined();
    expect(await server.sh("docker info")).not.toMatch(/not valid/);

    // Each project's commands reach its own engine.
    const processes = "pgrep -f '^/bin/sh /bin/serve'";
    const before = await server.sh(processes);
    await server.sh("for name in shop other; do (cd $name; docker compose up -d); done");
    expect(await server.sh(processes)).toBe(before);
    await server.sh("cd shop; echo new | docker compose exec -T web tee /named/file");
    await server.sh("for name in shop other; do docker compose -f $name/compose.yaml down; done");
    expect(runningNotes(server)).toEqual(["bridge", "host"]);
    await server.sh("for name in shop other; do (cd $name; docker compose up -d); done");
    expect(await runningInDocker(server)).toEqual(["other-web-1"]);

    // An attached up lasts as long as the containers, as a systemd service expects.
    const attached = server.launch("cd shop; docker compose up");
    await waitFor("the attached up", () => attached.output().includes("up to date"));
    await server.sh("cd shop; docker compose stop");
    await attached.exited;
    expect(attached.output()).toMatch(/shop-web-1.*(exited with|is not running)/);
    await server.sh("cd shop; docker compose start");

    // This command could mean Docker's old copy, or the project that has moved.
    expect(await server.fails("docker compose -p shop down --volumes --rmi all")).toMatch(/either/);

    // The engine refuses the callers that bypass the plug-in.
    for (const name of ["shop-web-1", "lan-host-1", "lan-bridge-1"])
      await server.fails(`docker start ${name}`);
    await server.sh(`cd shop; ${REAL} down; docker network prune --force`);
    await server.cutPower();
    await server.fails(`cd shop; ${REAL} up -d`);
    await server.fails(`cd lan; ${REAL} up -d`);
    expect(await runningInDocker(server)).toEqual(["other-web-1"]);

    // The guard is missing, and a script has made the network again.
    await server.sh(`install own ${PLUGINS}/docker-compose; docker network rm shop_default
    cd shop; docker compose create`);
    const { hint } = await guardFinding(server);
    await server.sh(`${/run (.*)/.exec(hint)[1]} --yes`);
    expect(await guardFinding(server)).toBeUndefined();
    await server.fails(`cd shop; ${REAL} up -d`);
    expect(await runningInDocker(server)).toEqual(["other-web-1"]);

    // The way back frees one project at a time.
    await server.sh(migrate("to-docker", "shop"));
    expect(await server.sh("docker compose -p shop exec -T web cat /named/file")).toBe("new");
    await server.sh("cd lan; docker compose up -d");
    expect(await runningInDocker(server)).toEqual(["other-web-1", "shop-web-1"]);
    await server.sh(migrate("to-docker"));
    expect(await server.sh(`cat ${PLUGINS}/docker-compose`)).toBe(own);
    expect(await server.sh("docker network ls -qf label=flotilla.guard")).toBe("");
    expect(runningNotes(server)).toEqual(all);

    // Flotilla does not start its old copy.
    expect(await server.fails("cd lan; flotilla compose up")).toMatch(/gone back to Docker/);
    await server.sh("cd shop; docker compose down");
    const refusal = await server.fails("cd shop; flotilla compose up");
    await server.sh(
      `cd shop; ${/run (flotilla volume rm .*)/.exec(refusal)[1]}; flotilla compose up --accept data-in-docker`,
    );
    expect(runningNotes(server)).toEqual(all);
    overlaps.expectNone();
  },
);

it.runIf(canRunLightServer)(
  "a script's commands reach the same services before and after a move",
  LONG,
  async () => {
    const server = untilFinished(await LightServer.start());
    const vpn = notes("vpn", { profiles: ["vpn"], depends_on: ["app"] });
    server.write({ "shop/side.yaml": { services: { side: notes("side") } } });
    await server.dockerUp("shop", { services: { app: notes("app"), vpn } });

    async function expectAfter(command: string, running: string[]): Promise<void> {
      await server.sh(`cd shop; docker compose ${command}`);
      await expect.poll(() => runningNotes(server), { message: command }).toEqual(running);
    }
    async function runScript(): Promise<void> {
      await expectAfter("down -t 0", ["side", "vpn"]);
      await expectAfter("up -d", ["app", "side", "vpn"]);
      await expectAfter("stop -t 0", ["side", "vpn"]);
      await expectAfter("-p shop stop -t 0", []);
      await expectAfter("start", ["app"]);
      await expectAfter("-p shop start", ["app", "side", "vpn"]);
      await expectAfter("down -t 0 --remove-orphans", ["vpn"]);
      await expectAfter("-p shop down -t 0", []);
    }
    const startAll =
      "cd shop; docker compose --profile vpn up -d; docker compose -f side.yaml up -d";

    await server.sh(startAll);
    await runScript();
    await server.sh(`${startAll}; ${migrate("from-docker")}`);
    await runScript();
  },
);

it.runIf(canRunLightServer)(
  "a script's files keep the defaults of daemon.json, also after a second move",
  LONG,
  async () => {
    const docker = { ...IMAGE_STORES.classic, "dns-search": ["lan.example"] };
    const server = untilFinished(await LightServer.start({ docker }));
    await server.dockerUp("shop", { services: { web: notes("web") } });
    await server.sh(migrate("from-docker"));

    const override = { services: { web: { environment: { ADDED: "later" } } } };
    server.write({ "shop/compose.override.yaml": override, "shop/extra.yaml": { services: {} } });
    await server.sh("cd shop; docker compose up -d");
    expect(await server.sh("docker compose -p shop exec -T web env")).toContain("ADDED=later");
    const files = "-f compose.yaml -f compose.override.yaml";
    expect(await changedByUp(server, "shop", `${files} -f extra.yaml`)).toEqual([]);

    await server.sh(migrate("to-docker"));
    expect(await server.sh(migrate("from-docker"))).not.toContain("remembers");
    expect(await changedByUp(server, "shop", files)).toEqual([]);
    const resolver = await server.sh("docker compose -p shop exec -T web cat /etc/resolv.conf");
    expect(resolver).toContain("lan.example");
  },
);
