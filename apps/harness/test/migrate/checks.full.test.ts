import { readFileSync, writeFileSync } from "node:fs";
import { waitFor } from "@flotilla/test-support";
import { describe, expect, it } from "vitest";
import { untilFinished } from "../support.js";
import { canRunLightServer, IMAGE_STORES, LightServer } from "./light-server.js";
import { observeMove, stepsIn } from "./observed-move.js";
import { NOTES, type Server } from "./server.js";
import { dockerState, LONG, migrate, notes, runningNotes } from "./sides.js";

const JOURNAL = "/var/lib/flotilla-migrate/journal.json";
const QUICK = { restart: "unless-stopped", stop_signal: "SIGKILL" };

/** Starts a program of the host that listens on a port, and returns the command that ends it. */
async function occupy(server: Server, port: number): Promise<string> {
  server.launch(`echo $$ >occupant.pid; exec busybox httpd -f -p 0.0.0.0:${port} -h /srv/image`);
  const listens = async () => (await server.sh("ss -Hltn")).includes(`0.0.0.0:${port}`);
  await waitFor("the host's program", listens);
  return `kill $(cat occupant.pid); while ss -Hltn | grep -q 0.0.0.0:${port}; do sleep 0.1; done`;
}

describe.runIf(canRunLightServer)("the checks before a switch", LONG, () => {
  it("place all projects together, and a stopped one holds no port", async () => {
    const server = untilFinished(await LightServer.start());
    const web = (name: string, keys: object) => ({
      services: { web: notes(name, { ...QUICK, ...keys }) },
    });
    await server.dockerUp("old", web("old", { ports: ["8080:80"] }));
    await server.sh("docker stop old-web-1");
    await server.dockerUp("new", web("new", { ports: ["8080:80"] }));
    await server.sh(migrate("from-docker"));
    expect(runningNotes(server)).toEqual(["new"]);

    // As in Docker, the port is needed only for a start.
    expect(await server.fails("flotilla compose -p old start")).toMatch(
      /port 8080\/tcp.* used by new-web/,
    );

    // Docker does not notice Flotilla's IPv4 port, and creates a container without looking for its GPU.
    await server.dockerUp("rival", web("rival", { ports: ["0.0.0.0:8080:80"] }));
    server.write({
      "gpu/compose.yaml": web("gpu", { gpus: "all" }),
      "large/compose.yaml": web("large", {
        deploy: { resources: { reservations: { memory: "900G" } } },
      }),
    });
    await server.sh("for name in gpu large; do (cd $name; docker compose create); done");
    await server.sh("touch token");
    const token = {
      type: "bind",
      source: "/srv/token",
      target: "/token",
      bind: { create_host_path: false },
    };
    await server.dockerUp("lost", web("lost", { volumes: [token] }));
    await server.sh("rm token");
    const socket = "/var/run/docker.sock:/var/run/docker.sock:ro";
    await server.dockerUp("runner", web("runner", { volumes: [socket] }));

    const plan = await server.sh("flotilla migrate from-docker --dry-run");
    expect(plan).toMatch(/refuse +rival .*port 8080\/tcp is used by new-web/);
    expect(plan).toMatch(/refuse +gpu .*cannot be placed.*\n.*hint: a GPU needs a CDI file/);
    expect(plan).toMatch(/refuse +large .*cannot be placed.*900 GiB/);
    expect(plan).toMatch(/refuse +lost .*token/);
    expect(plan).toMatch(/note +runner +warning: web .* cannot create/);
    await server.sh("docker rm -f rival-web-1");

    await server.sh("flotilla compose -p new stop; flotilla compose -p old start");
    expect(runningNotes(server)).toEqual(["lost", "old", "runner"]);
  });

  it("leave Flotilla's containers running if Docker could not take over", async () => {
    const server = untilFinished(await LightServer.start({ docker: IMAGE_STORES.containerd }));
    server.write({
      "shop/settings": "",
      "zeros/Dockerfile": `FROM ${NOTES}\nRUN ["/bin/busybox", "dd", "if=/dev/zero", "of=/zeros", "bs=1M", "count=60"]\n`,
    });
    await server.sh("docker build --quiet --network none -t localhost/zeros zeros");
    const keys = {
      image: "localhost/zeros",
      ports: ["8001:80"],
      volumes: ["./settings:/settings"],
    };
    await server.dockerUp("shop", { services: { web: notes("shop", { ...QUICK, ...keys }) } });
    const before = await dockerState(server);

    // The reserve is 256M, and the zeros take almost no room until they are unpacked.
    const plan = await server.sh("flotilla migrate from-docker --dry-run");
    expect(Number(/needs ([\d.]+)M/.exec(plan)[1]), plan).toBeGreaterThan(256 + 60);

    // An undo stops nothing if Docker would lack a port.
    let release: string;
    const failed = await observeMove(server, "from-docker", async ({ step }) => {
      if (step === "create") release ??= await occupy(server, 8001);
    });
    expect(failed.output).toMatch(/cannot undo the move.*port 8001\/tcp is used by a program/s);
    expect(stepsIn(failed.output)).not.toContain("stop-flotilla");
    await server.sh(`${release}; ${migrate("from-docker")}`);

    async function expectRefusal(reason: RegExp): Promise<void> {
      const output = await server.fails(migrate("to-docker"));
      expect(output).toMatch(reason);
      expect(stepsIn(output)).toEqual([]);
      expect(runningNotes(server)).toEqual(["shop"]);
    }

    release = await occupy(server, 8001);
    await server.sh("mv shop/settings shop/away");
    await expectRefusal(/8001\/tcp is used by a program of the host.*needs \/srv\/shop\/settings/s);
    await server.sh(`${release}; mv shop/away shop/settings`);

    await server.sh(`docker run -d --name other -p 0.0.0.0:8001:80 ${NOTES} sleep 1d`);
    await expectRefusal(/8001\/tcp is used by Docker's container other/);
    await server.sh("docker rm -f other");

    // Docker 27 describes a gateway with a prefix length, which no version accepts.
    const journal = readFileSync(server.pathOf(JOURNAL), "utf8");
    const withGateway = (gateway: string) =>
      writeFileSync(
        server.pathOf(JOURNAL),
        journal.replace(/("Gateway": ?")[^"]+/, `$1${gateway}`),
      );
    withGateway("192.0.2.1");
    await expectRefusal(/could not create the network shop_default again/);
    withGateway("172.18.0.1/16");
    // An old container starts without its image's tag.
    await server.sh(`docker rmi -f localhost/zeros; ${migrate("to-docker")}`);
    expect(await dockerState(server)).toBe(before);
    expect(await server.sh("docker network ls")).not.toContain("trial");

    // New containers need their names and ports too.
    await server.sh(`${migrate("from-docker")}; docker rm shop-web-1
      docker run -d --network bridge --name shop-web-1 -p 0.0.0.0:8001:80 ${NOTES} sleep 1d`);
    await expectRefusal(/another container with the name shop-web-1.*8001\/tcp is used by Docker/s);
    await server.sh(`docker rename shop-web-1 other; docker kill other; ${migrate("to-docker")}`);
    expect(runningNotes(server)).toEqual(["shop"]);
  });
});
