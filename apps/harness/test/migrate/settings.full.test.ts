import { expect, it } from "vitest";
import { untilFinished } from "../support.js";
import { canRunLightServer, LightServer } from "./light-server.js";
import { LONG, migrate, notes, runningNotes } from "./sides.js";

const COMPLETED = { condition: "service_completed_successfully" };
const JOB = { restart: "no", command: "sh -c 'echo ran >>/out/runs'", volumes: ["./out:/out"] };
const IN_VPN = { network_mode: "service:vpn" };

const PROJECT = {
  services: {
    setup: notes("setup", JOB),
    vpn: notes("vpn", {
      networks: { default: { ipv4_address: "10.91.0.9" } },
      healthcheck: { test: "true", interval: "2s" },
    }),
    routes: notes("routes", { ...JOB, ...IN_VPN }),
    web: notes("web", {
      ...IN_VPN,
      command: "sleep infinity",
      init: true,
      secrets: ["key"],
      depends_on: {
        setup: COMPLETED,
        routes: { condition: "service_started" },
        vpn: { condition: "service_healthy" },
      },
    }),
    tool: notes("tool", { profiles: ["tools"], volumes: ["reports:/reports"] }),
  },
  networks: { default: { ipam: { config: [{ subnet: "10.91.0.0/24" }] } } },
  secrets: { key: { environment: "KEY" } },
  volumes: { reports: {} },
};

it.runIf(canRunLightServer)(
  "keeps a sidecar, finished jobs, a fixed address, a secret and an idle volume",
  LONG,
  async () => {
    const server = untilFinished(await LightServer.start());
    server.write({ "app/compose.yaml": PROJECT });
    await server.sh(`cd app; export KEY='a "b" $c'; docker compose -p shop up -d
    docker compose -p shop run --rm -T tool touch /reports/first`);

    async function expectKept(compose: string): Promise<void> {
      const seen = await server.sh(
        `cd app; ${compose} exec -T web sh -c 'cat /run/secrets/key; ip address'`,
      );
      expect(seen).toMatch(/^a "b" \$c1: lo.* 10\.91\.0\.9\/24/s);
      expect(await server.sh("cat app/out/runs")).toBe("ran\nran");
      expect(runningNotes(server)).toEqual(["vpn"]);
    }

    await server.sh(migrate("from-docker"));
    await expectKept("flotilla compose");
    // As in Docker, up starts an exited container unless another waits for its completion.
    const plan = await server.sh("cd app; flotilla compose up --dry-run -o json 2>/dev/null");
    expect.soft(JSON.parse(plan)).toMatchObject({
      project: "shop",
      containers: [{ unit: "shop-routes@1.service", action: "start" }],
      images: [],
    });

    await server.sh(migrate("to-docker"));
    await expectKept("docker compose -p shop");

    // The way back also works after the command that frees Docker's space.
    const [freeSpace] = /docker compose -p PROJECT .*/.exec(
      await server.sh(migrate("from-docker")),
    );
    await server.sh(freeSpace.replace("PROJECT", "shop"));
    expect.soft(await server.sh("docker ps -aq; docker volume ls -q")).toBe("");
    await server.sh(migrate("to-docker"));
    await expectKept("docker compose -p shop");
    await server.sh("test -e /var/lib/docker/volumes/shop_reports/_data/first");
  },
);
