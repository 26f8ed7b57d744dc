import { sampleOf } from "@flotilla/test-support/campaign";
import { describe, expect, it } from "vitest";
import { untilFinished } from "../support.js";
import { canRunLightServer, IMAGE_STORES, LightServer } from "./light-server.js";
import { DOCKER_VOLUME, makeOddFiles, oddFiles } from "./odd-files.js";
import { startRegistry } from "./registry.js";
import { NOTES } from "./server.js";
import {
  DIRECTIONS,
  dockerState,
  LONG,
  migrate,
  notes,
  runningInDocker,
  runningNotes,
} from "./sides.js";
import { startSmallProjects } from "./small-projects.js";
import { siteAt, Writers } from "./writers.js";

const STORES = ["classic", "containerd"];

it.runIf(canRunLightServer).each(sampleOf(STORES, 0))(
  "moves projects there and back twice with the %s store, with their files and subnets",
  LONG,
  async (store) => {
    const server = untilFinished(await LightServer.start({ docker: IMAGE_STORES[store] }));
    const { expectMoved } = await startSmallProjects(server);
    await makeOddFiles(server);
    const files = await oddFiles(server);
    const folders = "ls -A shop blog; sha256sum */compose.yaml";
    const foldersBefore = await server.sh(folders);
    const subnet = /^\S+\/16/m.exec(await server.sh("docker exec shop-web-1 ip route"))[0];
    const volumes = (await server.sh("docker volume ls -q")).split("\n");

    await server.sh("flotilla migrate from-docker --dry-run");
    await expectMoved("to-docker");

    for (const direction of [...DIRECTIONS, ...DIRECTIONS]) {
      await server.sh(migrate(direction));
      await expectMoved(direction);
      expect(await oddFiles(server)).toBe(files);
      expect(await server.sh(folders)).toBe(foldersBefore);
      await server.sh(
        `docker volume inspect -f '{{.Name}}' ${volumes.join(" ")}; ls ${DOCKER_VOLUME}/rows`,
      );

      const compose = `${direction === "from-docker" ? "flotilla" : "docker"} compose`;
      expect(await server.sh(`cd shop; ${compose} exec -T web ip route`)).toContain(subnet);
      // Only the container's own user namespace shows the owners that it sees.
      const owners = `cd shop; ${compose} exec -T web stat -c %u:%g /named/odd /named/odd/owned`;
      expect(await server.sh(owners)).toBe("0:0\n70:71");
      const processes = "pgrep -f '^/bin/sh /bin/serve'";
      const running = await server.sh(processes);
      await server.sh(`for name in shop blog; do (cd $name; ${compose} up -d); done`);
      expect(await server.sh(processes)).toBe(running);
    }
  },
);

describe.runIf(canRunLightServer).each(STORES)("the %s image store", LONG, (store) => {
  const start = async () => untilFinished(await LightServer.start({ docker: IMAGE_STORES[store] }));

  it("keeps the image that ran although its tag has moved, and returns with later updates", async () => {
    const server = await start();
    await startRegistry(server);
    // As many applications do, it upgrades its data when it starts.
    const web = notes("web", {
      command: ["sh", "-c", "cp /version /bound/schema; exec serve web"],
      volumes: ["./bound:/bound"],
      ports: ["8001:80"],
    });
    await server.dockerUp("shop", { services: { web, old: notes("old") } });
    const writers = untilFinished(new Writers(server, [siteAt(server, "web", 8001)]));
    // Only the registry has version 2.
    await server.sh(`docker tag ${NOTES} first`);
    await server.buildNotes(2);
    await server.sh(`docker push -q ${NOTES}; docker rmi ${NOTES}`);

    await server.sh(migrate("from-docker"));
    await server.sh("cd shop; flotilla compose up");
    expect(await server.sh("cat shop/bound/schema")).toBe("1");

    const added = notes("added", { ports: ["8002:80"], volumes: ["added:/data"] });
    const changed = { ...web, restart: "unless-stopped", environment: { MODE: "new" } };
    server.write({
      "shop/compose.yaml": { services: { web: changed, added }, volumes: { added: {} } },
    });
    await server.sh("cd shop; flotilla compose up --pull always --remove-orphans");
    const laterWriters = untilFinished(new Writers(server, [siteAt(server, "added", 8002)]));
    await laterWriters.untilServed();
    expect(await server.sh("cat shop/bound/schema")).toBe("2");
    await server.buildNotes(3);
    await server.sh(`docker push -q ${NOTES}`);

    await server.sh(migrate("to-docker"));
    await server.cutPower();
    await writers.expectNoLoss();
    await laterWriters.expectNoLoss();
    expect(runningNotes(server)).toEqual(["added", "web"]);
    expect(
      await server.sh("cat shop/bound/schema; docker exec shop-web-1 sh -c 'echo $MODE'"),
    ).toBe("2\nnew");
    expect(await dockerState(server)).toMatch(
      /shop-added-1 true .*always.*shop-web-1 true .*unless-stopped/s,
    );
  });

  it("returns after Docker's space was freed", async () => {
    const server = await start();
    const { writers } = await startSmallProjects(server);
    await server.sh(migrate("from-docker"));
    await server.sh("docker system prune --all --force; docker volume prune --all --force");
    await writers.expectNoLoss();

    await server.sh(migrate("to-docker"));
    await writers.expectNoLoss();
    expect(await dockerState(server)).toMatch(
      /blog-web-1 true .*unless-stopped.*shop-web-1 true .*always/s,
    );
    expect(runningNotes(server)).toEqual(["blog", "shop"]);
  });
});

it.runIf(canRunLightServer)("returns named projects after the journal was lost", LONG, async () => {
  const server = untilFinished(await LightServer.start());
  await server.sh("docker network create proxy");
  await server.dockerUp("wiki", {
    services: { web: notes("wiki", { networks: ["proxy"] }) },
    networks: { proxy: { external: true } },
  });
  // The project blog joins a network of shop, and so must be created later.
  const { writers } = await startSmallProjects(server);
  await server.sh(`${migrate("from-docker")}
    docker system prune --all --force; docker volume prune --all --force
    rm -r /var/lib/flotilla-migrate`);

  const plan = await server.sh(migrate("to-docker"));
  expect(plan.match(/(?<=stay +)\w+/g).sort()).toEqual(["blog", "shop", "wiki"]);

  const toDocker = `${migrate("to-docker")} blog shop wiki`;
  const refusal = await server.fails(toDocker);
  expect(refusal).toMatch(/refuse +wiki +Docker has no network proxy/);
  await server.sh(`${/hint: run (.*)/.exec(refusal)[1]}; ${toDocker}`);
  await writers.expectNoLoss();
  expect(await runningInDocker(server)).toHaveLength(3);
  expect(runningNotes(server)).toEqual(["blog", "shop", "wiki"]);
});
