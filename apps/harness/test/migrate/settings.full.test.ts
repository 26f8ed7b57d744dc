import { expect, it } from "vitest";
import { untilFinished } from "../support.js";
import { canRunLightServer, LightServer } from "./light-server.js";
import { NOTES } from "./server.js";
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
    const [freeSpace] = /FLOTILLA_GUARD=off docker compose -p shop down .*/.exec(
      await server.sh(migrate("from-docker")),
    );
    await server.sh(freeSpace);
    expect.soft(await server.sh("docker ps -aq; docker volume ls -q")).toBe("");
    await server.sh(migrate("to-docker"));
    await expectKept("docker compose -p shop");
    await server.sh("test -e /var/lib/docker/volumes/shop_reports/_data/first");
  },
);

const CONFINED = {
  limited: notes("limited", {
    mem_limit: "200m",
    mem_reservation: "50m",
    cpus: 0.3,
    cpu_shares: 512,
    pids_limit: 100,
    shm_size: "32m",
    ulimits: { nofile: { soft: 1_000, hard: 2_000 }, core: 0 },
    security_opt: ["no-new-privileges:true", "seccomp:unconfined"],
    group_add: [44, "45"],
    tmpfs: ["/tmp", "/cache/:size=1m"],
    volumes: [{ type: "tmpfs", target: "/long", tmpfs: { size: "2m" } }],
  }),
  deployed: notes("deployed", {
    deploy: { resources: { limits: { cpus: "0.7", memory: "100M", pids: 50 } } },
  }),
  sharing: notes("sharing", { pid: "host", command: "sleep 1d" }),
};

it.runIf(canRunLightServer)("compares limits and isolation with Docker's", LONG, async () => {
  const server = untilFinished(await LightServer.start());
  await server.dockerUp("shop", { services: CONFINED });
  const dryRun = "flotilla migrate from-docker --dry-run shop";
  expect(await server.sh(dryRun)).not.toContain("as it runs");

  const services = {
    limited: { ...CONFINED.limited, security_opt: [], group_add: [44], tmpfs: ["/tmp"] },
    deployed: notes("deployed"),
    sharing: notes("sharing", { command: "sleep 1d" }),
  };
  server.write({ "shop/compose.yaml": { services } });
  const plan = await server.sh(dryRun);
  expect(plan).toMatch(/limited .* will change its security_opt, group_add, tmpfs/);
  expect(plan).toMatch(/deployed .* will change its memory limit, cpus, pids limit/);
  expect(plan).toMatch(/sharing .* will change its pid/);
});

it.runIf(canRunLightServer)(
  "restores the socket's setting, unless a new service follows it",
  LONG,
  async () => {
    const server = untilFinished(await LightServer.start());
    const volumes = ["/var/run/docker.sock:/var/run/docker.sock:ro"];
    const setting = async () => /^Setting: (.*)/.exec(await server.sh("flotilla docker socket"))[1];
    await server.dockerUp("proxy", { services: { web: notes("proxy", { volumes }) } });

    await server.sh(migrate("from-docker"));
    expect(await setting()).toBe("flotilla");
    await server.sh(migrate("to-docker"));
    expect(await setting()).toBe("auto");

    await server.sh(migrate("from-docker"));
    const viewer = notes("viewer", { volumes, network_mode: "none" });
    server.write({ "logs/compose.yaml": { services: { viewer } } });
    await server.sh(`docker save -o notes.tar ${NOTES}; flotilla image load -i notes.tar
      cd logs; flotilla compose up`);
    expect(await server.sh(migrate("to-docker"))).toMatch(/logs-viewer.*--use auto/s);
    expect(await setting()).toBe("flotilla");
  },
);
