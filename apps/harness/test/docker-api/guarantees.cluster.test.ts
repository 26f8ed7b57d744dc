import { once } from "node:events";
import { createServer } from "node:http";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { script, testProject } from "../compose/test-project.js";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  type NetworkMachine,
  startNetworkCluster,
} from "../network/cluster.js";
import { DockerSocket, pathOn, READ_ONLY, SOCKET, WRITABLE, withoutFrames } from "./socket.js";

let cluster: NetworkCluster;
let manager: NetworkMachine;
let worker: NetworkMachine;
let home: ReturnType<typeof testProject>;
let plan: string;
let [reader, controller]: DockerSocket[] = [];

const idle = (more: object) => script("echo serving; exec sleep 1000", more);
const on = (machine: string, more: object = {}) => ({ "x-flotilla": { machine, ...more } });
const ROUTE = { "traefik.http.routers.web.rule": "Host(`shop.example`)" };
const PASSWORD = "correct-horse";

describe.runIf(canRunNetworkCluster)("Docker's socket, on a manager and a worker", () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 2, workers: 1, flags: ["--machine-ttl=15"] });
    [manager, worker] = cluster.machines;
    await cluster.loadBusybox();
    home = testProject(cluster, "home", { "web.env": `PASSWORD=${PASSWORD}\n`, key: PASSWORD });
    const web = { labels: ROUTE, expose: [80], env_file: "web.env", secrets: ["key"] };
    const healthcheck = { test: "true", interval: "10s" };
    home.write(
      {
        web: idle({ ...web, environment: { VIRTUAL_HOST: "shop.example" }, ...on("n1") }),
        reader: idle({ volumes: [WRITABLE], healthcheck, ...on("n2", { "docker-api": "read" }) }),
        controller: idle({ volumes: [WRITABLE], user: "7", ...on("n2") }),
        agent: idle({ volumes: [READ_ONLY], deploy: { mode: "global" } }),
      },
      { secrets: { key: { file: "key" } } },
    );
    plan = await home.ok("up");
    reader = await DockerSocket.of(cluster, "home-reader@1.service");
    controller = await DockerSocket.of(cluster, "home-controller@1.service");
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("shows each service's access in the plan", () => {
    expect(plan).toMatch(/socket +reader +read: .*all machines/);
    expect(plan).toMatch(/socket +controller +control: .*all machines/);
    expect(plan).toMatch(/socket +agent +read: .*its own machine/);
  });

  it("shows a worker's container the whole cluster, and a global service its machine", async () => {
    const [first, second] = [manager, worker].map(({ id }) => `home-agent-${id.slice(0, 8)}`);
    const all = [first, second, "home-controller-1", "home-reader-1", "home-web-1"];
    // `up` waits for the manager's view, which the worker's follows.
    await expect.poll(() => reader.names()).toEqual(all.sort());
    const agent = await DockerSocket.of(cluster, "home-agent.service", manager);
    expect(await agent.names()).toEqual([first, "home-web-1"]);
    expect((await agent.call("GET /containers/home-reader-1/logs?stdout=1")).status).toBe(404);
    expect(await new DockerSocket(`${manager.data}/docker.sock`).names()).toEqual(all);

    const { bytes } = await reader.call("GET /v1.24/containers/home-web-1/logs?stdout=1");
    expect(withoutFrames(bytes)).toBe("serving\n");
    const stats = await reader.get("/v1.44/containers/home-web-1/stats?stream=0&one-shot=1");
    expect(stats.pids_stats.current).toBeGreaterThan(0);
    const { NetworkSettings } = await reader.get("/containers/home-web-1/json");
    expect(NetworkSettings.Ports).toEqual({ "80/tcp": null });
  });

  it("has the runtime and the failing streak of a container on another machine", async () => {
    const socket = new DockerSocket(`${manager.data}/docker.sock`);
    const { HostConfig, State } = await socket.get("/containers/home-reader-1/json");
    expect(State.Health).toEqual({ Status: "healthy", FailingStreak: 0 });
    expect(HostConfig.Runtime).toMatch(/^(crun|runc)$/);
  });

  it("lets a container find its own ID", async () => {
    const { Id } = await controller.get("/containers/home-controller-1/json");
    const mounts = await controller.exec(Id, "cat", "/proc/self/mountinfo");
    expect(/\/containers\/([^/]+)\//.exec(mounts)?.[1]).toBe(Id);
  });

  it.each(["home-web-1", "home-controller-1"])(
    "names the terminal of an exec in %s",
    async (name) => {
      const Cmd = ["sh", "-c", "tty >$(tty); echo controlling >/dev/tty"];
      const { json } = await controller.call(`POST /containers/${name}/exec`, {
        Cmd,
        Tty: true,
        AttachStdout: true,
      });
      const { bytes } = await controller.call(`POST /exec/${json.Id}/start`, {});
      expect(bytes.toString()).toBe("/dev/pts/0\r\ncontrolling\r\n");
    },
  );

  it("refuses changes to a reader, and creation to everyone", async () => {
    for (const verb of ["start", "stop", "restart", "kill", "exec"]) {
      expect(await reader.call(`POST /containers/home-web-1/${verb}`)).toMatchObject({
        status: 403,
        json: { message: expect.stringContaining("x-flotilla.docker-api: control") },
      });
    }
    expect(await controller.call("POST /containers/create", {})).toMatchObject({
      status: 403,
      json: { message: expect.stringContaining("flotilla compose up") },
    });
    expect((await controller.call("DELETE /containers/home-web-1")).status).toBe(403);
  });

  it("lets a controller stop and start another machine's container, under its own name", async () => {
    const stateOf = async () => (await controller.get("/containers/home-web-1/json")).State.Status;
    expect((await controller.call("POST /containers/home-web-1/stop")).status).toBe(204);
    expect(await stateOf()).toBe("exited");
    expect((await controller.call("POST /containers/home-web-1/stop")).status).toBe(304);
    expect((await controller.call("POST /containers/home-web-1/start")).status).toBe(204);
    expect(await stateOf()).toBe("running");
    const caller = 'container "home-controller@1.service"';
    const entry = expect.objectContaining({
      caller,
      project: "home",
      action: "start",
      outcome: "ok",
    });
    await expect.poll(() => cluster.api.audit({})).toContainEqual(entry);
  });

  it("serves variables, and never the contents of secrets", async () => {
    expect(await controller.exec("home-web-1", "sh", "-c", "echo $PASSWORD")).toBe(`${PASSWORD}\n`);
    const { bytes, json } = await reader.call("GET /containers/home-web-1/json");
    expect(json.Config.Env).toContain("VIRTUAL_HOST=shop.example");
    expect(`${bytes}`).not.toContain(PASSWORD);
  });

  it("shows a container's address in its network's own subnet", async () => {
    const fixed = testProject(cluster, "fixed");
    fixed.write(
      { dns: idle({ networks: { default: { ipv4_address: "172.20.0.53" } }, ...on("n1") }) },
      { networks: { default: { ipam: { config: [{ subnet: "172.20.0.0/23" }] } } } },
    );
    await fixed.ok("up");
    const endpoint = async () =>
      (await reader.get("/containers/fixed-dns-1/json")).NetworkSettings.Networks.fixed_default;
    await expect
      .poll(endpoint)
      .toMatchObject({ IPAddress: "172.20.0.53", IPPrefixLen: 23, Gateway: "172.20.0.1" });
    const { IPAM, Containers } = await reader.get("/networks/fixed_default");
    expect(IPAM.Config).toEqual([{ Subnet: "172.20.0.0/23", Gateway: "172.20.0.1" }]);
    expect(Object.values(Containers)).toMatchObject([{ IPv4Address: "172.20.0.53/23" }]);
    const format = "{{.NetworkSettings.Networks.fixed_default.IPAddress}}";
    expect(await cluster.ok("docker", "inspect", "-f", format, "fixed-dns-1")).toBe(
      "172.20.0.53\n",
    );
    await fixed.ok("down");
  });

  it("limits the container of a limited credential to its project", async () => {
    const guest = testProject(cluster, "guest", {}, true);
    const tool = { volumes: [WRITABLE], labels: ROUTE };
    guest.write({ tool: idle({ ...tool, ...on("n2", { "docker-api": "host" }) }) });
    expect((await guest.run("up")).stderr).toContain("the machine's Docker cannot be used");
    guest.write({ tool: idle({ ...tool, ...on("n2") }), other: idle({}) });
    expect(await guest.ok("up")).toMatch(/socket +tool +control: .*its own project/);
    const socket = await DockerSocket.of(cluster, "guest-tool@1.service");
    await expect.poll(() => socket.names()).toEqual(["guest-other-1", "guest-tool-1"]);
    expect(await socket.exec("guest-tool-1", "echo", "own")).toBe("own\n");
    expect((await socket.call("POST /containers/home-web-1/stop")).status).toBe(404);
    expect((await socket.call("POST /containers/guest-other-1/restart")).status).toBe(204);
    expect((await socket.call("GET /networks/home_default")).status).toBe(404);
    // Its labels must not configure the proxy of another project.
    const { Config } = await reader.get("/containers/guest-tool-1/json");
    expect(Config.Labels).toEqual({ "com.docker.compose.project": "guest" });
  });

  it("keeps a copy and production apart", async () => {
    await home.ok("-p", "trial", "up", "--from", "home", "web", "controller");
    const copy = await DockerSocket.of(cluster, "trial-controller@1.service");
    await expect.poll(() => copy.names()).toEqual(["trial-controller-1", "trial-web-1"]);
    expect((await copy.call("POST /containers/home-web-1/stop")).status).toBe(404);
    expect(await copy.exec("trial-web-1", "echo", "own")).toBe("own\n");
    expect((await reader.names()).filter((name) => name.startsWith("trial"))).toEqual([]);
  });

  it.each([
    { replicas: 2, when: "before" },
    { replicas: 1, when: "after" },
  ])(
    "announces one of $replicas replicas as gone $when an update stops it",
    async ({ replicas, when }) => {
      const app = testProject(cluster, when);
      const version = (name: string) => ({
        web: script(`echo ${name}; exec sleep 1000`, {
          labels: ROUTE,
          ...on("n1"),
          deploy: { replicas, update_config: { monitor: "0s" } },
        }),
      });
      app.write(version("one"));
      await app.ok("up");
      const filters = encodeURIComponent(`{"event":["die"],"container":["${when}-web"]}`);
      const events = await reader.open(`GET /events?filters=${filters}`);
      onTestFinished(() => void events.destroy());
      app.write(version("two"));
      const updating = app.ok("up");
      const [line] = await once(createInterface(events), "line");
      const { Actor, timeNano } = JSON.parse(line);
      await updating;
      const unit = `${Actor.Attributes.name.replace(/-(\d)$/, "@$1")}.service`;
      const lines = await Readable.from(cluster.api.journal(unit)).toArray();
      const stopping = lines.find(({ event }) => event === "stopping");
      expect(timeNano / 1e6 < stopping.timestamp ? "before" : "after").toBe(when);
    },
  );

  it("holds a request while flotillad restarts, and answers it afterwards", async () => {
    const before = await reader.names();
    await worker.endDaemon("SIGUSR2");
    const during = reader.names();
    worker.start();
    expect(await during).toEqual(before);
    await worker.printed(/node is up/);
    expect(await controller.exec("home-web-1", "echo", "still")).toBe("still\n");
  });

  it("leaves each service on the side that it began on, until the cluster is switched", async () => {
    const docker = createServer((_, response) => response.end("a real Docker"));
    await once(docker.listen(pathOn(manager, "/run/docker.sock")), "listening");
    onTestFinished(() => void docker.close());
    const pingOf = async (unit: string) =>
      `${(await (await DockerSocket.of(cluster, unit, manager)).call("GET /_ping")).bytes}`;
    const ci = testProject(cluster, "ci");
    const runner = (more = {}) => idle({ volumes: [WRITABLE], ...on("n1", more) });
    ci.write({ runner: runner(), asks: runner({ "docker-api": "host" }) });
    const { code, stdout, stderr } = await ci.run("up");
    expect(code, stderr).toBe(0);
    expect(stdout).toMatch(/socket +runner +host: .*flotilla docker socket --use flotilla/);
    expect(stderr).toContain("warning: runner will see no container of Flotilla");
    expect(stderr).not.toContain("warning: asks");
    expect(await pingOf("ci-runner@1.service")).toBe("a real Docker");
    await home.ok("up", "--force-recreate", "agent");
    expect(await pingOf("home-agent.service")).toBe("OK");

    expect(await cluster.ok("docker", "socket", "--use", "flotilla")).toContain(
      "ci-runner@1.service",
    );
    await ci.ok("restart");
    expect(await pingOf("ci-runner@1.service")).toBe("OK");
    expect(await pingOf("ci-asks@1.service")).toBe("a real Docker");
  });

  it("gives the socket to docker run, and leaves the machine's path alone", async () => {
    const image = "localhost/busybox:1";
    const id = await cluster.ok(
      "docker",
      "run",
      "-d",
      "--name=side",
      "-v",
      READ_ONLY,
      image,
      "sleep",
      "1000",
    );
    const unit = await cluster.ok("docker", "inspect", "-f", "{{.Flotilla.Unit}}", "side");
    const socket = await DockerSocket.of(cluster, unit.trim());
    expect((await socket.get("/containers/side/json")).Id).toBe(id.trim());
    expect((await worker.exec("test", "-e", SOCKET)).code).toBe(1);
  });

  it("answers for its own machine without a quorum", async () => {
    await manager.powerOff();
    await waitFor("the worker to lose the store", async () => !(await worker.api.health()).store);
    expect(await reader.names()).toContain("home-controller-1");
    const { bytes } = await reader.call("GET /containers/home-controller-1/logs?stdout=1");
    expect(withoutFrames(bytes)).toBe("serving\n");
    expect(await controller.exec("home-reader-1", "echo", "alone")).toBe("alone\n");
    await worker.api.restart("home-controller@1.service");
    const [{ mainPid }] = await worker.api.status("home-controller@1.service");
    expect((await reader.get("/containers/home-controller-1/json")).State.Pid).toBe(mainPid);
  });
});
