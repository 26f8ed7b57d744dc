// Settings and containers that no Compose file describes.
import { DOCKER_ROOT } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { untilFinished } from "../support.js";
import { canRunLightServer, IMAGE_STORES, LightServer } from "./light-server.js";
import { observeMove } from "./observed-move.js";
import { NOTES, type Outcome } from "./server.js";
import {
  changedByUp,
  dockerState,
  LONG,
  migrate,
  notes,
  runningInDocker,
  runningNotes,
} from "./sides.js";

const CTR = `${DOCKER_ROOT}/usr/bin/ctr --address /run/docker/containerd/containerd.sock --namespace moby`;
const DAEMON = {
  ...IMAGE_STORES.containerd,
  "no-new-privileges": true,
  "dns-search": ["lan.example"],
  "default-shm-size": "32M",
  "default-ulimits": { nofile: { Name: "nofile", Soft: 1_234, Hard: 2_345 } },
  "log-opts": { "max-size": "1m" },
};
const DEFAULTS = `sh -c 'grep NoNewPrivs /proc/self/status; grep -o lan.example /etc/resolv.conf
  ulimit -n; df -k /dev/shm | grep -o 32768 | head -1'`;

it.runIf(canRunLightServer)("moves the containers of docker run", LONG, async () => {
  const server = untilFinished(await LightServer.start());
  await server.dockerUp("shop", { services: { web: notes("shop") } });
  await server.sh(`mkdir bound
    docker run -d --name My.Wiki --restart unless-stopped --network shop_default -p 8001:80 \\
      --hostname wiki --init -m 100m -e 'PASSWORD=hunter2 "$x"' -l a=b --tmpfs /cache \\
      -v pages:/pages -v /srv/bound:/bound --health-cmd true --health-interval 2s ${NOTES} sleep 1d
    docker run -d --name once --rm -p 8002:80 -v /extra ${NOTES} serve once
    docker exec My.Wiki sh -c 'for d in data pages bound; do echo $d >/$d/f; done'
    docker exec once sh -c 'echo once >/data/f; echo extra >/extra/f'`);
  const wiki = `sh -c 'cat /data/f /pages/f /bound/f; hostname; echo "$PASSWORD"'`;
  const expected = await server.sh(`docker exec My.Wiki ${wiki}`);
  const before = await dockerState(server);

  const plan = await server.fails("flotilla migrate from-docker --dry-run");
  expect(plan).toContain("add My.Wiki to the command");
  expect(plan).toContain("flotilla migrate from-docker once moves it");

  // An undo after the stop has the data of the container that removes itself.
  const kept = "cat /data/f /extra/f";
  const interrupt = async ({ step }, kill) => step === "copy-changes" && (await kill("SIGKILL"));
  await observeMove(server, "from-docker", interrupt, ["once"]);
  await server.sh(migrate("to-docker"));
  expect(await server.sh(`docker exec once ${kept}`)).toBe("once\nextra");
  expect(await dockerState(server)).toBe(before);

  const output = await server.sh(migrate("from-docker", "My.Wiki", "once"));
  expect(output).not.toContain("hunter2");
  expect(await runningInDocker(server)).toEqual([]);
  const [, folder] = /my-wiki +it has no Compose file, and gets (\S+)\/compose.yaml/.exec(output);
  expect(await server.sh(`cat ${folder}/compose.yaml`)).not.toContain("hunter2");
  expect(await server.sh(`flotilla docker exec My.Wiki ${wiki}`)).toBe(expected);
  expect(await server.sh(`flotilla docker exec once ${kept}`)).toBe("once\nextra");
  expect(await changedByUp(server, folder)).toEqual([]);

  // One returns to its old container, and Compose replaces the other.
  await server.sh(`flotilla docker exec once sh -c 'echo new >/extra/f'
    cd ${folder}; sed -i 's/a: b/a: c/' compose.yaml; flotilla compose up`);
  await server.sh(migrate("to-docker"));
  expect(await dockerState(server)).toBe(before);
  expect(await server.sh(`docker exec My.Wiki ${wiki}`)).toBe(expected);
  expect(await server.sh("docker inspect -f '{{.Config.Labels.a}}' My.Wiki")).toBe("c");
  expect(await server.sh(`docker exec once ${kept}`)).toBe("once\nnew");
});

it.runIf(canRunLightServer)("never leaves a second writer of docker run", LONG, async () => {
  const server = untilFinished(await LightServer.start());
  const run = `--name db -v /srv/db:/data ${NOTES} serve db`;
  await server.sh(`mkdir db; docker run -d --rm ${run}
    docker run -d --name samba -v /srv/db:/share ${NOTES} sleep 1d`);

  /** Runs a script once during a step, as a service that the plan has not found would. */
  function moveWith(script: string, during: string): Promise<Outcome> {
    let done: Promise<string> | undefined;
    async function interfere({ step }): Promise<void> {
      if (step === during) done ??= server.sh(script);
      await done;
    }
    return observeMove(server, "from-docker", interfere, ["db"]);
  }

  const undone = await moveWith(`docker rm -f db; docker run -d --restart always ${run}`, "create");
  expect(undone).toMatchObject({ code: 1, output: expect.stringContaining("has started db") });
  expect(undone.output).not.toContain("Starting the projects");
  expect(runningNotes(server)).toEqual(["db"]);

  // This one has only the data in common.
  const second = `docker run -d --name second -v /srv/db:/data ${NOTES} serve second`;
  const halted = await moveWith(second, "verify");
  expect(halted).toMatchObject({ code: 1, output: expect.stringContaining("docker stop second") });
  expect(runningNotes(server)).toEqual(["second"]);
  await server.sh(`docker stop second; ${migrate("from-docker")}`);
  expect(runningNotes(server)).toEqual(["db"]);

  await server.sh(`docker rm db; docker run -d --rm ${run}`);
  const { output } = await server.attempt("flotilla doctor");
  expect(output).toMatch(/beside project db .* writes to \/srv\/db/);
  expect(output).not.toContain("samba");
});

it.runIf(canRunLightServer)("keeps the daemon's defaults, and a lost image", LONG, async () => {
  const server = untilFinished(await LightServer.start({ docker: DAEMON }));
  const logs = notes("logs", { volumes: ["/var/lib/docker/containers:/logs:ro"] });
  await server.dockerUp("old", { services: { web: notes("old") } });
  // The build deletes the image of the first project.
  await server.buildNotes(2);
  await server.dockerUp("shop", { services: { web: notes("shop"), logs } });

  // The store lacks a layer of this project's image.
  await server.sh("docker build --quiet --build-arg VERSION=3 -t localhost/partial image");
  const image = "localhost/partial";
  await server.dockerUp("partial", { services: { web: notes("partial", { image }) } });
  await server.sh(`cd /var/lib/docker/containerd/daemon/io.containerd.content.v1.content/blobs/sha256
    for blob in *; do
      if [ "$(tar -xzOf $blob version 2>/dev/null)" != 3 ]; then continue; fi
      ${CTR} content rm sha256:$blob
    done`);
  const expected = await server.sh(`docker exec shop-web-1 ${DEFAULTS}`);
  expect(expected).toMatch(/^NoNewPrivs:\s1\nlan.example\n1234\n32768$/);

  const plan = await server.sh(migrate("from-docker"));
  expect(plan).toMatch(/daemon.json +the moved projects keep its defaults for dns_search/);
  expect(plan).toMatch(/daemon.json +Flotilla does not apply .*log-opts/);
  expect(plan).toMatch(/shop-logs-1 reads \/var\/lib\/docker\/containers/);
  expect(plan).toMatch(/partial +web moves as it runs, and its files differ in image\n/);
  expect(plan).not.toMatch(/shop +\w+ moves as it runs/);
  expect(runningNotes(server)).toEqual(["logs", "old", "partial", "shop"]);
  const run = (project: string, command: string, service = "web") =>
    server.sh(`flotilla compose -p ${project} exec -T ${service} ${command}`);
  expect(await run("old", "cat /version")).toBe("1");
  expect(await run("partial", "cat /version")).toBe("3");
  expect(await run("old", DEFAULTS)).toBe(expected);
  expect(await changedByUp(server, "shop")).toEqual([]);

  // A service that is added later gets the defaults too.
  server.write({ "shop/compose.yaml": { services: { renamed: notes("shop"), logs } } });
  await server.sh("cd shop; flotilla compose up --remove-orphans");
  expect(await run("shop", DEFAULTS, "renamed")).toBe(expected);

  await server.sh(migrate("to-docker"));
  const running = ["old-web-1", "partial-web-1", "shop-logs-1", "shop-renamed-1"];
  expect(await runningInDocker(server)).toEqual(running);
});
