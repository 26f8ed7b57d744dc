import { readFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { script, testProject } from "../compose/test-project.js";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { DockerSocket, withoutFrames } from "./socket.js";

describe.runIf(canRunNetworkCluster)("the CLI and Docker's socket", () => {
  let [cluster, site, socket] = [];

  const docker = (line) => cluster.ok("docker", ...line.split(" "));
  const inspect = (name) => socket.get(`/containers/${name}/json`);
  const logOf = async (name, query = "") =>
    withoutFrames((await socket.call(`GET /containers/${name}/logs?stdout=1&${query}`)).bytes);

  function deploy(release) {
    const services = {
      web: script(`echo ${release}; exec sleep 1000`, {
        volumes: ["data:/data", "./files:/files"],
        restart: "unless-stopped",
        healthcheck: { test: "test ! -e /sick", interval: "1s", retries: 2 },
      }),
      job: script(`echo ${release}`),
      companion: script("seq 500; exec sleep 1000", { volumes_from: ["web:ro"] }),
      hog: script("until [ -e /go ]; do sleep 0.2; done; exec tail /dev/zero", {
        mem_limit: "16m",
        memswap_limit: "16m",
      }),
    };
    site.write(services, { volumes: { data: {} } });
    return site.ok("up");
  }

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
    socket = new DockerSocket(`${cluster.machines[0].data}/docker.sock`);
    site = testProject(cluster, "site", { "files/a": "" });
    await deploy("release-1");
    await deploy("release-2");
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it.each(["site-web-1", "site-job-1"])("give %s only its own lines", async (name) => {
    expect(await logOf(name, "since=0")).toBe("release-2\n");
    expect(await docker(`logs ${name}`)).toBe("release-2\n");
  });

  it("give each line a time of its own, from which a collector resumes", async () => {
    const lines = (await logOf("site-companion-1", "timestamps=1")).trim().split("\n").slice(-500);
    const times = lines.map((line) => line.split(" ")[0]);
    expect([...new Set(times)].sort()).toEqual(times);

    const { State } = await inspect("site-companion-1");
    expect(Date.parse(State.StartedAt)).toBeLessThanOrEqual(Date.parse(times[0]));
    const since = `${Math.floor(Date.parse(times[498]) / 1_000)}${times[498].slice(19, -1)}`;
    expect(await logOf("site-companion-1", `since=${since}`)).toBe("499\n500\n");
  });

  it("name the container whose volumes another one mounts", async () => {
    const web = await inspect("site-web-1");
    expect((await inspect("site-companion-1")).HostConfig.VolumesFrom).toEqual([web.Id]);
  });

  it("tell unless-stopped from always only on the socket", async () => {
    expect((await inspect("site-web-1")).HostConfig.RestartPolicy.Name).toBe("unless-stopped");
    const [web, hog] = JSON.parse(await docker("inspect site-web-1 site-hog-1"));
    expect(web.HostConfig).not.toHaveProperty("RestartPolicy");
    expect(hog.HostConfig.RestartPolicy.Name).toBe("no");
  });

  it("count the failures of a health check until it passes", async () => {
    const health = async () => (await inspect("site-web-1")).State.Health;
    await socket.exec("site-web-1", "touch", "/sick");
    await expect.poll(async () => (await health()).FailingStreak).toBeGreaterThan(5);
    expect((await health()).Log.map(({ ExitCode }) => ExitCode)).toEqual([1, 1, 1, 1, 1]);

    await socket.exec("site-web-1", "rm", "/sick");
    await expect.poll(health).toMatchObject({ Status: "healthy", FailingStreak: 0 });
  });

  it("list a command until it has exited", async () => {
    const command = { Cmd: ["true"], AttachStdout: true };
    const { json } = await socket.call("POST /containers/site-web-1/exec", command);
    expect((await inspect("site-web-1")).ExecIDs).toEqual([json.Id]);
    await socket.call(`POST /exec/${json.Id}/start`, {});
    await expect.poll(async () => (await inspect("site-web-1")).ExecIDs).toBeNull();
  });

  it("give the machine's path of each mount", async () => {
    const { Mounts } = await inspect("site-web-1");
    expect(Mounts).toHaveLength(2);
    for (const { Source, Destination } of Mounts) {
      await socket.exec("site-web-1", "sh", "-c", `printf ${Destination} >${Destination}/mark`);
      expect(readFileSync(`${Source}/mark`, "utf8")).toBe(Destination);
    }
    const { Mountpoint } = await socket.get("/volumes/site_data");
    expect(readFileSync(`${Mountpoint}/mark`, "utf8")).toBe("/data");
  });

  it("list and describe the same objects", async () => {
    await docker("network create unused");
    await docker("network create -d macvlan -o parent=lan0 --subnet 10.77.0.0/24 lan");
    const networks = await socket.get("/networks");
    expect(networks).toEqual(
      expect.arrayContaining([expect.objectContaining({ Name: "lan", Driver: "macvlan" })]),
    );
    expect(await docker("network ls --no-trunc --format {{.ID}},{{.Name}},{{.Driver}}")).toBe(
      networks.map(({ Id, Name, Driver }) => `${Id},${Name},${Driver}\n`).join(""),
    );
    expect((await socket.get("/volumes")).Volumes).toMatchObject([{ Name: "site_data" }]);

    for (const [name, path] of [
      ["unused", "/networks/unused"],
      ["site_default", "/networks/site_default"],
      ["site_data", "/volumes/site_data"],
      [BUSYBOX, `/images/${BUSYBOX}/json`],
      ["site-hog-1", "/containers/site-hog-1/json"],
    ]) {
      const [printed] = JSON.parse(await docker(`inspect ${name}`));
      expect(await socket.get(path)).toMatchObject(printed);
    }
  });

  it("start, stop and restart the containers of both run commands", async () => {
    const network = (await docker("network ls -qf name=site_default")).trim();
    await docker(`run -d --name side --network ${network} ${BUSYBOX} sleep 1000`);
    const oneOff = (await site.ok("run", "-d", "web")).trim().split("\n").at(-1);

    for (const name of ["side", oneOff]) {
      const pids = [];
      for (const verb of ["restart?t=0", "stop?t=0", "start"]) {
        expect((await socket.call(`POST /containers/${name}/${verb}`)).status).toBe(204);
        pids.push((await inspect(name)).State.Pid);
      }
      await docker(`restart -t 0 ${name}`);
      pids.push((await inspect(name)).State.Pid);
      expect(pids.indexOf(0)).toBe(1);
      expect(new Set(pids).size).toBe(4);
    }
  });

  it("report a kill for lack of memory", async () => {
    expect((await inspect("site-hog-1")).State.OOMKilled).toBe(false);
    await socket.exec("site-hog-1", "touch", "/go");
    await expect.poll(async () => (await inspect("site-hog-1")).State.Status).toBe("exited");
    expect((await inspect("site-hog-1")).State).toMatchObject({ OOMKilled: true, ExitCode: 137 });
    expect(await docker("inspect -f {{.State.OOMKilled}} site-hog-1")).toBe("true\n");

    const filters = encodeURIComponent('{"event":["oom","die"],"container":["site-hog-1"]}');
    const events = await socket.open(`GET /events?until=${Date.now() / 1_000}&filters=${filters}`);
    const lines = (await events.toArray()).join("").trim().split("\n");
    expect(lines.map((line) => JSON.parse(line).Action)).toEqual(["oom", "die"]);
  });

  it("keep a container's log and age through a reboot", async () => {
    const { Created } = await inspect("site-web-1");
    const [machine] = cluster.machines;
    await machine.powerOff();
    await machine.powerOn();
    await expect.poll(() => logOf("site-web-1")).toBe("release-2\nrelease-2\n");
    await expect.poll(() => inspect("site-web-1")).toMatchObject({ Created });
  });
});
