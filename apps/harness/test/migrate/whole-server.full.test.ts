import { waitFor } from "@flotilla/test-support";
import { describe, expect, it } from "vitest";
import { untilFinished } from "../support.js";
import { canRunLightServer, LightServer } from "./light-server.js";
import { LONG, migrate, notes, runningInDocker, runningNotes, subnetOf } from "./sides.js";

const start = async () => untilFinished(await LightServer.start());

/** Answers with the name of the service, so that an address cannot lead to another unnoticed. */
const site = (name: string, keys: object = {}) =>
  notes(name, { entrypoint: ["sh", "-c", 'echo $1 >/www/name; exec "$0" "$1"'], ...keys });

describe.runIf(canRunLightServer)("a lived-in server", LONG, () => {
  it("keeps the addresses and names that a proxy has in its data", async () => {
    const server = await start();
    const app = (keys: object = {}) => ({
      services: {
        proxy: site("proxy"),
        web: site("web", keys),
        vpn: site("vpn"),
        client: {
          ...notes("client"),
          network_mode: "service:vpn",
          command: ["sleep", "1d"],
          init: true,
        },
        plain: site("plain", { network_mode: "bridge" }),
      },
    });
    server.write({ "app/compose.yaml": app() });
    // This gives the names of Compose 1.
    await server.sh("cd app; docker compose --compatibility --progress quiet up -d");
    const upstreams = [];
    for (const service of ["web", "vpn"]) {
      const format = "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}";
      const name = `app_${service}_1`;
      upstreams.push(name, await server.sh(`docker inspect -f '${format}' ${name}`));
    }
    const expectSites = () =>
      waitFor("the proxy's sites", async () => {
        const requests = upstreams.map((host) => `timeout 5 wget -qO- ${host}/name`).join(";");
        const { output } = await server.attempt(
          `flotilla docker exec app_proxy_1 sh -c '${requests}'`,
        );
        return output === "web\nweb\nvpn\nvpn";
      });

    const plan = await server.sh(migrate("from-docker"));
    expect(plan).toMatch(/app_plain_1 loses the address 172\.17\.0\.2/);
    expect(plan.match(/loses the address/g)).toHaveLength(1);
    expect(plan).toMatch(/name any other with --url/);
    await expectSites();

    const processes = () => server.sh("pgrep -f '^/bin/sh /bin/serve'");
    const before = await processes();
    await server.sh("cd app; flotilla compose up -d");
    expect(await processes()).toBe(before);

    server.write({ "app/compose.yaml": app({ environment: { EDITED: "1" } }) });
    await server.sh("cd app; flotilla compose up -d");
    await expectSites();
    await server.sh("cd app; flotilla compose down; flotilla compose up -d");
    await expectSites();
    await server.cutPower();
    await expectSites();

    expect(await server.sh(migrate("to-docker"))).toMatch(/Docker assigns the addresses/);
    await server.sh("cd app; docker compose down; flotilla compose create");
    expect(await server.sh("flotilla docker ps -a")).not.toContain("app_web_1");
  });

  it("lets a project stay, and those that were down follow with their data", async () => {
    const server = await start();
    await server.sh("docker network create proxy; docker volume create media");
    const onProxy = (name: string) => ({
      services: { [name]: site(name, { volumes: ["world:/world", "media:/media"] }) },
      volumes: { world: {}, media: { external: true } },
      networks: { default: { name: "proxy", external: true } },
    });
    await server.dockerUp("front", onProxy("front"));
    await server.dockerUp("other", { services: { web: notes("other") } });
    for (const name of ["game", "wiki"]) {
      await server.dockerUp(name, onProxy(name));
      await server.sh(`cd ${name}; docker compose exec -T ${name} sh -c 'echo ${name} >/world/save'
        docker compose down`);
    }
    const subnet = await subnetOf(server, "proxy");

    expect(await server.fails(migrate("from-docker", "--except", "ohter"))).toContain(
      "no such project",
    );
    const plan = await server.sh(migrate("from-docker", "--except", "other"));
    expect(plan).toMatch(/stay +other +it is left out/);
    expect(plan).toMatch(/stay +game +it is down, and Docker keeps its volumes: game_world/);
    expect(plan).toMatch(/stay +networks .* other_default/);
    expect(await runningInDocker(server)).toEqual(["other-web-1"]);
    await server.sh("flotilla docker exec front-front-1 sh -c 'echo new >/media/file'");

    const expectFollowed = async (name: string) => {
      const script = "cat /world/save /media/file; wget -qO- front/name";
      const output = await server.sh(`cd ${name}; flotilla compose up -d >/dev/null 2>&1
        flotilla compose exec -T ${name} sh -c '${script}'`);
      expect(output).toBe(`${name}\nnew\nfront`);
    };
    const follow = (hint: string, folder: string) => {
      const commands = hint.match(
        /(?:docker compose|flotilla compose|flotilla migrate from-docker) \w+/g,
      );
      return server.sh(`cd ${folder}; ${commands.join("; ")} --yes`);
    };

    // The plan's hint.
    await follow(/hint: (to move it.*from-docker game)/.exec(plan)[1], "game");
    await expectFollowed("game");

    // The hint of `up`, on a server whose Docker has got another network of that name.
    const refusal = await server.fails("cd wiki; flotilla compose up -d");
    expect(refusal).toContain("volume wiki_world would start empty");
    expect(await server.fails("cd wiki; flotilla compose run --rm wiki")).toContain("start empty");
    await server.sh("docker network rm -f proxy; docker network create proxy");
    await follow(/hint: (to take its data over.*)/.exec(refusal)[1], "wiki");
    await expectFollowed("wiki");

    await server.sh(migrate("to-docker"));
    expect(runningNotes(server)).toEqual(["front", "game", "other", "wiki"]);
    expect(await subnetOf(server, "proxy")).toBe(subnet);
    const script = "cat /world/save /media/file; wget -qO- front/name";
    for (const name of ["game", "wiki"]) {
      const output = await server.sh(`docker exec ${name}-${name}-1 sh -c '${script}'`);
      expect(output).toBe(`${name}\nnew\nfront`);
    }
  });
});
