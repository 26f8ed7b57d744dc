import { existsSync } from "node:fs";
import { join } from "node:path";
import { PATIENCE, waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { assemblePrograms, TRAEFIK } from "../docker-api/clients.js";
import { DockerSocket, READ_ONLY } from "../docker-api/socket.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { edit, writeFolder } from "./support.js";

const NGINX = "/usr/sbin/nginx";
const TIMEOUT_MS = 300_000 * PATIENCE;

const container = (...lines: string[]): string =>
  `[Container]\nImage=${BUSYBOX}\nStopTimeout=1\n${lines.join("\n")}\n`;
const serving = (page: string): string =>
  `Exec=sh -c "echo ${page} >/etc/page; exec httpd -f -h /etc"`;
const ENABLED = "[Install]\nWantedBy=default.target";

describe.skipIf(!canRunNetworkCluster)("a folder's containers", { timeout: TIMEOUT_MS }, () => {
  let cluster: NetworkCluster;

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 2, workers: 1 });
    await cluster.loadBusybox();
  }, TIMEOUT_MS);

  afterAll(() => cluster?.[Symbol.asyncDispose]());

  async function ok(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await cluster.machines[0].flotilla(...args);
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  }

  /** Returns the lines that give a container some programs of this host. */
  function withPrograms(programs: Record<string, string>): string[] {
    const root = join(cluster.root, Object.keys(programs).join());
    return assemblePrograms(root, programs).map((mount) => `Volume=${mount}`);
  }

  async function answers(unit: string, port: number, path: string, page: string): Promise<void> {
    await waitFor(`${page} at ${path}`, async () => {
      const { ip } = await cluster.machineOf(unit);
      const curl = ["curl", "-sS", "--noproxy", "*", "-m3", `${ip}:${port}${path}`];
      return (await cluster.onClient(...curl)).stdout === `${page}\n`;
    });
  }

  async function pidOf(unit: string): Promise<number> {
    return (await cluster.api.unit(unit)).states[0].mainPid;
  }

  it.runIf(existsSync(NGINX))("stay reachable for nginx, which looks a name up once", async () => {
    const names = { "/name": "shop", "/podman": "systemd-app", "/pod": "systemd-cache" };
    const locations = Object.entries(names).map(
      ([path, name]) => `location = ${path} { proxy_pass http://${name}/page; }`,
    );
    const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
      (kind) => `${kind}_temp_path /tmp/${kind};`,
    );
    const on = (machine: number): string => `[X-Fleet]\nMachineID=${cluster.machines[machine].id}`;
    const folder = writeFolder(join(cluster.root, "site"), {
      "proxy.network": "[Network]\n",
      "app.container": container(
        "ContainerName=shop",
        "Network=proxy.network",
        serving("one"),
        on(1),
      ),
      "cache.pod": `[Pod]\nNetwork=proxy.network\n${on(0)}\n`,
      "store.container": container("Pod=cache.pod", serving("cached")),
      "front.container": container(
        "Network=proxy.network",
        "PublishPort=8080:8080",
        "User=1000",
        "Tmpfs=/tmp",
        "Volume=./nginx.conf:/nginx.conf:ro",
        ...withPrograms({ nginx: NGINX }),
        "Exec=/usr/bin/nginx -e stderr -c /nginx.conf",
        "[Service]\nRestart=on-failure\nRestartSec=1",
        on(0),
      ),
      "nginx.conf": `daemon off; master_process off; pid /tmp/pid; events {}
http { access_log off; ${temporary.join(" ")} server { listen 8080; ${locations.join(" ")} } }\n`,
    });
    await ok("start", folder);
    onTestFinished(async () => {
      await ok("destroy", folder);
    });
    await answers("front.service", 8080, "/name", "one");
    const nginx = await pidOf("front.service");

    await ok("restart", "app.service");
    await answers("front.service", 8080, "/name", "one");

    edit(`${folder}app.container`, "echo one", "echo two");
    edit(`${folder}store.container`, "echo cached", "echo renewed");
    await ok("deploy", folder);
    await answers("front.service", 8080, "/name", "two");
    await answers("front.service", 8080, "/podman", "two");
    await answers("front.service", 8080, "/pod", "renewed");
    expect(await pidOf("front.service")).toBe(nginx);
  });

  it("are listed if a path unit has started them, and docker stop says why it cannot", async () => {
    const folder = writeFolder(join(cluster.root, "inbox"), {
      "import.path": `[Path]\nPathExists=/proc\n${ENABLED}\n`,
      "import.container": container("Exec=sleep 1000"),
    });
    await ok("start", folder);
    onTestFinished(async () => {
      await ok("destroy", folder);
    });
    await waitFor("the container", () => pidOf("import.service"));

    expect(await ok("compose", "-p", "inbox", "ps")).toMatch(/^systemd-import\s+\w+\s+running/m);
    const { stderr } = await cluster.machines[0].flotilla("docker", "stop", "systemd-import");
    expect(stderr).toContain("another unit of the folder inbox has started it");

    await ok("stop", "import.path");
    await ok("compose", "-p", "inbox", "kill", "import");
    await waitFor("its end", async () => (await pidOf("import.service")) === 0);
  });

  describe.runIf(existsSync(TRAEFIK))("behind Traefik", () => {
    beforeAll(async () => {
      const flags = "--providers.docker.exposedbydefault=false --global.checknewversion=false";
      const folder = writeFolder(join(cluster.root, "edge"), {
        "traefik.container": container(
          "PublishPort=8081:80",
          `Volume=${READ_ONLY}`,
          ...withPrograms({ traefik: TRAEFIK }),
          `Exec=/usr/bin/traefik --entrypoints.web.address=:80 ${flags}`,
          ENABLED,
        ),
        "blog.container": container(
          "ContainerName=my-blog",
          "Label=traefik.enable=true",
          "Label=traefik.http.routers.blog.rule=Path(`/page`)",
          "Label=traefik.http.services.blog.loadbalancer.server.port=80",
          serving("posts"),
          ENABLED,
        ),
        "dump.container": container("Exec=true", "[Service]\nType=oneshot"),
        "dump.timer": `[Timer]\nOnCalendar=yearly\n${ENABLED}\n`,
        "worker.service": `[Service]\nExecStart=/bin/sh -c 'echo working; exec sleep 1000'\n${ENABLED}\n`,
        "edge.target": `[Unit]\nWants=worker.service\n${ENABLED}\n`,
      });
      await ok("start", folder);
    }, TIMEOUT_MS);

    it("get its requests, also after a restart", async () => {
      await answers("traefik.service", 8081, "/page", "posts");
      const before = await pidOf("blog.service");
      await ok("docker", "restart", "my-blog");
      expect(await pidOf("blog.service")).not.toBe(before);
      await answers("traefik.service", 8081, "/page", "posts");
    });

    it("are all that Docker's socket shows of it, with Podman's names and labels", async () => {
      const socket = await DockerSocket.of(cluster, "traefik.service");
      const all = await socket.get("/containers/json?all=1");
      const names = all.map(({ Names }) => Names[0]).sort();
      expect(names).toEqual(["/my-blog", "/systemd-dump", "/systemd-traefik"]);
      const { Labels } = (await socket.get("/containers/my-blog/json")).Config;
      expect(Labels).toMatchObject({ PODMAN_SYSTEMD_UNIT: "blog.service" });

      const refused = await socket.call("POST /containers/my-blog/stop");
      expect(refused.status).toBe(403);
      expect(refused.json.message).toContain("mount the socket without :ro");
    });

    it("stop and start with Docker's commands, which remove none", async () => {
      await ok("docker", "stop", "my-blog");
      expect(await ok("docker", "ps", "--format", "{{.Names}}")).toBe("systemd-traefik\n");
      await ok("docker", "system", "prune", "-f");
      const removal = await cluster.machines[0].flotilla("docker", "rm", "-f", "systemd-dump");
      expect(removal.stderr).toContain("it is a unit of the folder edge");
      expect(await cluster.api.findUnit("dump.service")).toBeDefined();

      await ok("docker", "start", "my-blog");
      await answers("traefik.service", 8081, "/page", "posts");
    });

    it("are listed with its other units by the commands for projects", async () => {
      expect(await ok("compose", "ls")).toMatch(/^edge\s+running\(4\)/m);
      expect(await ok("project", "ls")).toMatch(/^edge\s+6/m);
      const services = await ok("compose", "-p", "edge", "ps", "--services");
      expect(services.trim().split("\n").sort()).toEqual([
        "blog",
        "edge.target",
        "traefik",
        "worker",
      ]);
      expect(await ok("compose", "-p", "edge", "logs")).toMatch(/^worker +\| working$/m);
      expect(await ok("compose", "-p", "edge", "top")).toContain("httpd");
      await waitFor("a revision", async () => (await cluster.api.projects.get("edge")).revision);
      const history = await ok("compose", "-p", "edge", "history");
      expect(history).toContain("worker");
      expect(history).not.toContain("removed");
    });
  });
});
