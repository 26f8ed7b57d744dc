import { rmSync } from "node:fs";
import { waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { NetworkCluster } from "../network/cluster.js";
import { asCron, startScriptServer } from "./script-server.js";
import { LONG, migrate, runningInDocker } from "./sides.js";
import { canRunSystemdServer } from "./systemd-server.js";

/** Installs a package that has Docker's command. */
const installPackage = (version: number, program: string) => `mkdir -p deb/DEBIAN deb/usr/bin
cp ${program} deb/usr/bin/docker
printf 'Package: docker-cli\\nVersion: ${version}\\nArchitecture: all\\nMaintainer: a\\nDescription: a\\n' >deb/DEBIAN/control
dpkg-deb -Znone --build deb docker.deb; dpkg --install docker.deb`;

const DUMP = "docker exec shop-db cat /db/rows";
const COMPOSE_DUMP = "cd /srv/shop; docker compose exec -T db cat /db/rows";
const LIST = "docker ps -a --format '{{.Names}}' | sort | xargs";

it.runIf(canRunSystemdServer)(
  "the guard serves exactly those who may use Docker, and gives them no other machine",
  LONG,
  async () => {
    const server = await startScriptServer();
    const as = (user: string, script: string) => server.sh(asCron(user, script));
    const refusal = (user: string, script: string) => server.fails(asCron(user, script));
    await server.sh(installPackage(1, "/usr/bin/docker"));
    const oldId = await server.sh("docker ps -qf name=shop-db");
    await server.sh(
      "docker create --name ci -v /usr/bin/docker:/bin/docker localhost:5000/notes true",
    );
    expect(await server.fails(migrate("from-docker", "shop"))).toContain(
      "ci mounts /usr/bin/docker",
    );
    await server.sh("docker rm ci");
    await server.sh(migrate("from-docker", "shop", "wiki"));
    await server.sh("flotilla docker exec shop-db sh -c 'echo new >/db/rows'");

    // Both engines are one, also for the ID from before the move.
    expect(await as("ann", COMPOSE_DUMP)).toBe("new");
    expect(await as("ann", `docker exec ${oldId} cat /db/rows`)).toBe("new");
    expect(await as("ann", LIST)).toBe("metrics-store-1 shop-db shop-web-1 wiki-app-1");
    expect(await as("ann", "docker compose ls -q | xargs")).toBe("metrics shop wiki");
    expect(await as("ann", "docker inspect -f '{{.Os}}' localhost:5000/notes")).toBe("linux");
    const mountpoint = "$(docker volume inspect -f '{{.Mountpoint}}' shop_db)";
    expect(await server.sh(`cat ${mountpoint}/rows`)).toBe("new");

    const helper = "docker run --name helper -v shop_db:/db localhost:5000/notes cat /db/rows";
    expect(await as("ann", `${helper}; docker rm helper`)).toBe("new\nhelper");

    const created = `id=$(docker create -v shop_db:/db localhost:5000/notes)
      docker cp $id:/db/rows - | tar -xO; docker rm -v $id >/dev/null`;
    expect(await as("ann", created)).toBe("new");

    // A script finds every volume with its present data, also an anonymous one.
    await server.sh("docker exec wiki-app-1 sh -c 'echo anonymous >/data/rows'");
    const eachVolume = `for volume in $(docker volume ls -q); do
      docker run --rm -v $volume:/v localhost:5000/notes sh -c 'cat /v/rows || true' 2>/dev/null
      done | sort | xargs`;
    expect(await as("ann", eachVolume)).toBe("anonymous new");

    // The result of cp is the same in both engines.
    const copies = (name: string) => `rm -rf in out; mkdir -p in/sub; echo a >in/sub/a
      docker cp in ${name}:/x; docker cp in ${name}:/x; docker cp in/. ${name}:/y; docker cp in/sub/a ${name}:/x/b
      docker exec ${name} sh -c 'ln -s b /x/link; ln -s /y /x/dir'; docker cp in/sub/a ${name}:/x/dir
      docker cp ${name}:/x out; docker cp ${name}:/y/. out/y; docker cp -L ${name}:/x/link out/followed
      docker cp ${name}:/x/link out/; ! docker cp ${name}:/none out 2>/dev/null
      find out -printf '%p %y\\n' | sort`;
    expect
      .soft(await as("ann", copies("shop-db")))
      .toBe(await as("ann", copies("metrics-store-1")));

    // Access follows the group, and the socket itself.
    const expectRefused = async (user: string) => {
      for (const dump of [DUMP, COMPOSE_DUMP])
        expect(await refusal(user, dump)).toContain("this user may use Docker");
    };
    await expectRefused("bob");
    await server.sh("gpasswd --add bob docker; gpasswd --delete ann docker");
    expect(await as("bob", DUMP)).toBe("new");
    await expectRefused("ann");
    await server.sh("chgrp ann /var/run/docker.sock");
    await waitFor(
      "the new group",
      async () => (await server.attempt(asCron("ann", DUMP))).code === 0,
    );
    await expectRefused("bob");
    await server.sh("chgrp docker /var/run/docker.sock; gpasswd --add ann docker");
    const api = "flotilla --endpoint unix:///run/flotilla-guard/api.sock";
    expect(
      await refusal("ann", `PATH=/usr/local/bin ${api} token create x --role admin`),
    ).toContain("role deploy");

    // The wrapper outlasts an upgrade, and Docker needs no Flotilla.
    await server.sh(installPackage(2, "/usr/bin/original-docker"));
    expect(await as("ann", DUMP)).toBe("new");
    await server.sh("systemctl stop flotillad; mv /usr/local/bin/node /usr/local/bin/node.off");
    expect(await as("ann", "docker exec metrics-store-1 cat /files/cpu")).toBe("cpu");
    expect(await as("ann", "cd /srv/metrics; docker compose ps -q | wc -l")).toBe("1");
    expect(await refusal("ann", "docker stop -t 0 shop-db metrics-store-1")).toMatch(
      /^metrics-store-1\nerror/,
    );
    await server.sh("docker start metrics-store-1; mv /usr/local/bin/node.off /usr/local/bin/node");
    await server.reboot();
    expect(await as("ann", LIST)).toBe("metrics-store-1 shop-db shop-web-1 wiki-app-1");
    await waitFor("the boot", async () => (await server.attempt(asCron("ann", DUMP))).code === 0);

    // A job that saves the old copy is a finding, also if it is written after the move.
    const findings = async () => (await server.attempt("flotilla doctor -o json")).output;
    expect(await findings()).not.toMatch(/script-reads-old-data|docker-guard-missing/);
    await server.sh(`mkdir -p /etc/cron.d; for volume in other shop_db; do
      echo "@daily root tar -c /var/lib/docker/volumes/$volume" >>/etc/cron.d/save; done
      docker volume create other`);
    expect(await findings()).toContain("/etc/cron.d/save:2 reads Docker's volume directory");

    // With a second machine, only a context gives the power to create containers.
    const others = new NetworkCluster(server.network);
    const worker = await others.addMachine("worker", ["--network-backend=auto"]);
    onTestFinished(async () => {
      await worker.powerOff();
      rmSync(others.root, { recursive: true, force: true, maxRetries: 10 });
    });
    await worker.join(/flj1_\S+/.exec(await server.sh("flotilla machine token"))[0]);
    expect(await as("ann", DUMP)).toBe("new");
    expect(
      await as(
        "ann",
        `${COMPOSE_DUMP}; docker compose --progress quiet stop; docker compose --progress quiet start`,
      ),
    ).toBe("new");
    expect(await refusal("ann", `PATH=/usr/local/bin ${api} list-units`)).toContain(
      "other machines",
    );
    const hint = await refusal("ann", "cd /srv/shop; docker compose down");
    expect(await as("ann", DUMP)).toBe("new");
    const create = /run (flotilla context create [^,]*)/.exec(hint)[1];
    await as("ann", `PATH=/usr/local/bin ${await server.sh(`${create} 2>/dev/null`)}`);
    await as("ann", "cd /srv/shop; docker compose down; docker compose up -d");
    expect(await as("ann", COMPOSE_DUMP)).toBe("new");
    expect(await runningInDocker(server)).toEqual(["metrics-store-1"]);

    await server.sh(migrate("to-docker"));
    expect(await server.sh("dpkg-divert --list '*docker*'; dpkg --verify docker-cli")).toBe("");
    expect(await as("ann", DUMP)).toBe("new");
  },
);
