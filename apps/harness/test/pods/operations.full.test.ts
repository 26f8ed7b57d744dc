import { writeFileSync } from "node:fs";
import { waitFor } from "@flotilla/test-support";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { container, folderOf, IDLE, podParts, prints, serve, shell, stateOf } from "./support.js";

const LOCALHOST = "wget -qO- 127.0.0.1";
const NETWORK = "readlink /proc/self/ns/net";
const on = (machine: string): string => `[X-Flotilla]\nMachine=${machine}\n`;

describe.skipIf(!canRunNetworkCluster)("operating pods", () => {
  let cluster: NetworkCluster;

  beforeAll(async () => {
    const flags = (name: string) => (name === "n3" ? ["--network=false"] : []);
    cluster = await startNetworkCluster({ machines: 3, workers: 2, flags });
    await cluster.loadBusybox();
  });

  afterEach(async () => {
    for (const { name, pod } of await cluster.api.units())
      if (!pod) await cluster.api.destroy(name);
    await waitFor("no units", async () => (await cluster.api.units()).length === 0);
    await waitFor("no states", async () => (await cluster.api.states()).length === 0);
    for (const machine of cluster.machines) {
      await waitFor("no remains", async () => (await podParts(machine)).length === 0);
    }
  });

  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const pair = (pod: string, more = "") =>
    folderOf(cluster, {
      "web.pod": pod,
      "app.container": container("web.pod", serve("app"), more),
      "side.container": container("web.pod", IDLE),
    });
  const pids = (...units: string[]) =>
    Promise.all(units.map(async (unit) => (await stateOf(cluster, unit))?.mainPid));
  const becomes = (unit: string, fields: object) =>
    waitFor(`${unit} to have ${JSON.stringify(fields)}`, async () => {
      expect(await stateOf(cluster, unit)).toMatchObject(fields);
      return true;
    });

  it("has only loopback where container networks are off, and takes the files in any order", async () => {
    const path = pair(`[Pod]\nHostName=box\nShmSize=1m\n${on("n3")}`);
    const files = ["app.container", "side.container", "web.pod"].map(path);
    expect(await cluster.ok("start", ...files)).toMatch(/app.service launched/);
    await prints(cluster, "side", LOCALHOST, "app box");
    expect(await shell(cluster, "side", "ls /sys/class/net")).toBe("lo");
    expect(await shell(cluster, "side", "df -k /dev/shm")).toMatch(/ 1024 /);
    expect(await cluster.ok("status", "web.pod")).toContain("side.service");
    expect((await cluster.flotilla("exec", "web.pod", "true")).stderr).toContain("it is a pod");
    await cluster.ok("destroy", ...files);
  });

  it.each(["SIGUSR2", "SIGKILL"] as const)("is adopted after %s", async (signal) => {
    await cluster.ok("start", pair(`[Pod]\nNetworkAlias=web\n${on("n2")}`)("web.pod"));
    await shell(cluster, "app", "echo kept >/dev/shm/a");
    const before = await pids("web-pod", "app", "side");
    await cluster.machines[1].restartDaemon(signal);
    await prints(cluster, "side", "wget -qO- web", "app web");
    expect(await pids("web-pod", "app", "side")).toEqual(before);
    await cluster.ok("restart", "side");
    await prints(cluster, "side", `cat /dev/shm/a; ${LOCALHOST}`, "kept\napp web");
  });

  it("stops and starts containers alone, and all of them with the pod", async () => {
    const path = pair(`[Pod]\n${on("n1")}`);
    writeFileSync(path("tool.container"), container("web.pod", IDLE, "StartWithPod=false"));
    await cluster.ok("start", path("web.pod"));
    await becomes("tool", { active: "inactive" });
    await cluster.ok("stop", "side");
    await cluster.ok("start", "tool");
    await prints(cluster, "tool", LOCALHOST, "app web");
    await becomes("side", { active: "inactive" });
    await cluster.ok("stop", "web.pod");
    for (const unit of ["app", "tool"]) await becomes(unit, { active: "inactive" });
    await cluster.ok("start", "side");
    await prints(cluster, "side", LOCALHOST, "app web");
    await shell(cluster, "app", "touch /dev/shm/a");
    await cluster.ok("restart", "web.pod");
    await prints(cluster, "side", `ls /dev/shm; ${LOCALHOST}`, "app web");
  });

  it("starts all containers again if the pod's process is killed", async () => {
    await cluster.ok("start", pair(`[Pod]\n${on("n1")}`)("web.pod"));
    await shell(cluster, "app", "touch /dev/shm/a");
    await cluster.machines[0].exec("sh", "-c", `kill -KILL ${(await pids("web-pod"))[0]}`);
    await prints(cluster, "side", `ls /dev/shm; ${LOCALHOST}`, "app web");
  });

  it("stops when its last container exits, unless ExitPolicy=continue", async () => {
    const brief = (pod: string) => container(pod, "true", "[Service]\nType=oneshot");
    const path = folderOf(cluster, {
      "a.pod": "[Pod]\n",
      "a.container": brief("a.pod"),
      "b.pod": "[Pod]\nExitPolicy=continue\n",
      "b.container": brief("b.pod"),
    });
    await cluster.ok("start", "--no-block", path("b.pod"));
    await becomes("b-pod", { active: "active", health: "healthy" });
    await cluster.ok("start", "--no-block", path("a.pod"));
    await waitFor(
      "a to run",
      async () => (await cluster.api.status("a.service"))[0].exitCode === 0,
    );
    await becomes("a-pod", { active: "inactive" });
    await becomes("b-pod", { active: "active" });
  });

  it("runs an init container before the others, each time it starts", async () => {
    const oneshot = "[Service]\nType=oneshot\nRemainAfterExit=yes";
    const after = "[Unit]\nRequires=init.container\nAfter=init.container";
    const path = folderOf(cluster, {
      "web.pod": "[Pod]\n",
      "init.container": container("web.pod", "sleep 1; echo ready >/dev/shm/a", oneshot),
      "app.container": container("web.pod", `mv /dev/shm/a /a; ${IDLE}`, after),
    });
    await cluster.ok("start", path("web.pod"));
    await prints(cluster, "app", "cat /a && rm /a", "ready");
    await cluster.ok("restart", "web.pod");
    await prints(cluster, "app", "cat /a", "ready");
  });

  it("gives ingress the pod's address for a container's route", async () => {
    await cluster.ok(
      "start",
      pair("[Pod]\n", "[X-Flotilla]\nIngress=web.test 80 tls=off")("web.pod"),
    );
    await waitFor("a healthy backend", async () => {
      const { attachments } = await cluster.api.network();
      const [{ backends }] = (await cluster.api.ingress.info()).routes;
      expect(backends).toMatchObject([{ address: `${attachments[0].address}:80`, healthy: true }]);
      return true;
    });
  });

  it("is drained as one, and moves with a container that keeps failing", async () => {
    const path = pair(
      "[Pod]\nNetworkAlias=web\n",
      "[Service]\nRestart=always\n[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=1",
    );
    await cluster.ok("start", path("web.pod"));
    const first = await cluster.machineOf("web-pod.service");
    const second = cluster.machines[first === cluster.machines[0] ? 1 : 0];
    await cluster.ok("drain", first.name);
    for (const unit of ["web-pod", "app", "side"])
      await becomes(unit, { machine: second.id, active: "active" });
    await cluster.ok("uncordon", first.name);
    await second.exec("sh", "-c", `kill -KILL ${(await pids("app"))[0]}`);
    for (const unit of ["web-pod", "app", "side"])
      await becomes(unit, { machine: first.id, active: "active" });
  });

  /** Starts a pod with a server, and a failing job that a timer starts at once. */
  async function startWithFailingJob(service: string, timerRules = "") {
    const job = `StartWithPod=false\n[Service]\nType=oneshot\n${service}`;
    const path = folderOf(cluster, {
      "web.pod": `[Pod]\n${on("n2")}`,
      "app.container": container("web.pod", serve("app")),
      "dump.container": container("web.pod", "false", job),
      "dump.timer": `[Timer]\nOnActiveSec=0\nAccuracySec=1ms\n${timerRules}`,
    });
    await cluster.ok("start", path("web.pod"));
    await becomes("web-pod", { health: "healthy" });
    const before = await pids("web-pod", "app");
    await cluster.ok("start", path("dump.timer"));
    return before;
  }

  it("stays healthy while a timer's job waits for its restart", async () => {
    await startWithFailingJob("Restart=on-failure\nRestartSec=1h");
    await becomes("dump", { sub: "auto-restart" });
    // The machine reports the pod's health again for this restart.
    await cluster.ok("restart", "app");
    await becomes("web-pod", { health: "healthy" });
  });

  it("keeps running when a timer's job reaches its start limit", async () => {
    const before = await startWithFailingJob("Restart=on-failure\n[Unit]\nStartLimitBurst=2");
    await waitFor("the recorded failure", async () => {
      const { run } = await cluster.api.unit("dump.service");
      return run.type === "failed" && run.repeats === "never";
    });
    await prints(cluster, "app", "sleep 3; echo alive", "alive");
    expect(await pids("web-pod", "app")).toEqual(before);
  });

  it("keeps a timer's job, whatever machine the timer names", async () => {
    await startWithFailingJob("", on("n1"));
    await becomes("dump", { active: "failed", machine: cluster.machines[1].id });
    expect((await cluster.api.explain("dump.service")).departures).toEqual([]);
  });

  it("keeps a named volume, and is updated when a container's secret changes", async () => {
    const path = pair("[Pod]\nVolume=data:/data\n", "Secret=word");
    const setWord = (word: string) => {
      writeFileSync(path("word"), word);
      return cluster.ok("secret", "set", "word", path("word"));
    };
    await setWord("one");
    await cluster.ok("start", path("web.pod"));
    await shell(cluster, "app", "cp /run/secrets/word /data/first");
    await setWord("two");
    await prints(cluster, "app", "cat /run/secrets/word", "two");
    await prints(cluster, "side", "cat /data/first; ls /run/secrets 2>/dev/null", "one");
    const home = await cluster.machineOf("web-pod.service");
    const other = cluster.machines.find((machine) => machine !== home);
    await cluster.ok("volume", "move", "data", other.name);
    await becomes("side", { machine: other.id, active: "active" });
    await prints(cluster, "side", "cat /data/first", "one");
  });

  it("scales, deploys and rolls back a template with its containers", async () => {
    const app = (script: string) => container("web@.pod", script, "[X-Health]\nHTTP=80/");
    const path = folderOf(cluster, {
      "web@.pod": "[Pod]\nNetworkAlias=web\n",
      "app@.container": app(serve("v1")),
      "side@.container": container("web@%i.pod", IDLE),
    });
    const serves = async (word: string) => {
      for (const i of [1, 2]) await prints(cluster, `side@${i}`, LOCALHOST, `${word} web-${i}`);
    };
    const names = async () =>
      (await cluster.api.units()).flatMap(({ name, pod }) => (pod ? name : []));
    await cluster.ok("start", path("web@.pod"));
    await cluster.ok("scale", "web@.pod", "2");
    await serves("v1");

    writeFileSync(path("app@.container"), app(serve("v2")));
    writeFileSync(path("new@.container"), container("web@.pod", IDLE));
    await cluster.ok("deploy", "--healthy=0", path("app@.container"));
    await serves("v2");
    expect(await shell(cluster, "new@2", NETWORK)).toBe(await shell(cluster, "app@2", NETWORK));

    await cluster.ok("rollback", "web@.pod");
    await serves("v1");
    expect(await names()).not.toContain("new@1.service");

    writeFileSync(path("app@.container"), app("exit 3"));
    const { stderr } = await cluster.flotilla("deploy", "--healthy=0", path("web@.pod"));
    expect(stderr).toContain("web-pod@1.service is unhealthy: app@1.service failed");
    await serves("v1");

    await cluster.ok("scale", "web@.pod", "1");
    await waitFor("one pod", async () => (await names()).join() === "app@1.service,side@1.service");
  });

  it("runs Compose services that share a network through network_mode", async () => {
    const service = (script: string, more: object) => ({
      image: BUSYBOX,
      command: ["sh", "-c", script],
      stop_signal: "SIGKILL",
      ...more,
    });
    const path = folderOf(cluster, {});
    const compose = (...args: string[]) =>
      cluster.ok("compose", "-p", "shop", "-f", path("compose.yaml"), ...args);
    const up = (word: string, shared: boolean) => {
      const services = {
        gate: service(IDLE, { ports: ["8080:80"], hostname: "front" }),
        web: service(serve(word), shared ? { network_mode: "service:gate" } : {}),
        client: service(IDLE, { depends_on: ["web"] }),
      };
      writeFileSync(path("compose.yaml"), JSON.stringify({ services }));
      return compose("up");
    };
    await up("v0", false);
    expect(await up("v1", true)).toMatch(/gate: 10\.77\.0\.\d:8080->80/);
    await prints(cluster, "shop-gate@1", LOCALHOST, "v1 front");
    await prints(cluster, "shop-client@1", "wget -qO- gate", "v1 front");
    expect(await up("v1", true)).toContain("is up to date");
    await up("v2", true);
    await prints(cluster, "shop-client@1", "wget -qO- gate", "v2 front");
    expect((await compose("ps", "-q")).trim().split("\n")).toHaveLength(3);
    await up("v3", false);
    await prints(cluster, "shop-client@1", "wget -qO- web", "v3 shop-web-1");
    await up("v4", true);
    await compose("down");
    expect(await cluster.api.states()).toEqual([]);
  }, 400_000);

  it("does not repeat a finished Compose container when its pod moves", async () => {
    const service = (script: string, more = {}) => ({
      image: BUSYBOX,
      command: ["sh", "-c", script],
      stop_signal: "SIGKILL",
      ...more,
    });
    const inPod = { network_mode: "service:gate" };
    const services = {
      gate: service(IDLE),
      once: service("touch /dev/shm/ran", inPod),
      web: service(IDLE, { ...inPod, depends_on: ["once"] }),
    };
    const path = folderOf(cluster, {});
    writeFileSync(path("compose.yaml"), JSON.stringify({ services }));
    await cluster.ok("compose", "-p", "blog", "-f", path("compose.yaml"), "up");
    await prints(cluster, "blog-web@1", "ls /dev/shm", "ran");
    const hasSucceeded = async () =>
      (await cluster.api.unit("blog-once@1.service")).run.type === "succeeded";
    await waitFor("the cluster to record the exit", hasSucceeded);

    const first = await cluster.machineOf("blog-gate-pod@1.service");
    const second = cluster.machines[first === cluster.machines[0] ? 1 : 0];
    await cluster.ok("drain", first.name);
    await becomes("blog-web@1", { machine: second.id, active: "active" });
    await becomes("blog-once@1", { machine: second.id, launched: true, active: "inactive" });
    expect(await shell(cluster, "blog-web@1", "ls /dev/shm")).toBe("");
    await cluster.ok("compose", "-p", "blog", "start", "once");
    await prints(cluster, "blog-web@1", "ls /dev/shm", "ran");
    await cluster.ok("uncordon", first.name);
  });
});
