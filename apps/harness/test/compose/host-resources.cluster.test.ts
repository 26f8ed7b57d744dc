// Placement, fencing and access rules of shares and devices. versus-docker/ has what containers observe.
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { script, testProject } from "./test-project.js";

const IDLE = "exec sleep 1000";
const PASSWORD = "correct-horse";
const NFS = { driver_opts: { type: "nfs", o: "addr=127.0.0.1,nfsvers=4", device: ":/export" } };

let cluster: NetworkCluster;

describe.runIf(canRunNetworkCluster)("a service that uses its machine's resources", () => {
  beforeAll(async () => {
    // The helper has the last sixth of the TTL to stop a fenced unit.
    cluster = await startNetworkCluster({ machines: 3, workers: 2, flags: ["--machine-ttl=12"] });
    await cluster.loadBusybox();
  }, 300_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("runs only on the machine whose CDI file has its GPU", async () => {
    const project = testProject(cluster, "gpu");
    project.write({ app: script(IDLE, { gpus: "all" }) });
    const { code, stderr } = await project.run("up", "-d");
    expect([code, stderr]).toEqual([1, expect.stringContaining("cdi/nvidia.com/gpu/all")]);

    const containerEdits = { deviceNodes: [{ path: "/dev/nvidia0", hostPath: "/dev/zero" }] };
    const devices = [{ name: "all", containerEdits }];
    const spec = JSON.stringify({ cdiVersion: "0.5.0", kind: "nvidia.com/gpu", devices });
    const [, , third] = cluster.machines;
    await third.exec("sh", "-c", 'mkdir /run/cdi && echo "$0" >/run/cdi/nvidia.json', spec);
    await waitFor("the GPU", async () =>
      JSON.stringify(await cluster.api.machines()).includes("cdi/"),
    );
    await project.ok("up", "-d");
    expect(await cluster.machineOf("gpu-app@1.service")).toBe(third);
    expect(await project.ok("exec", "-T", "app", "ls", "/dev/nvidia0")).toBe("/dev/nvidia0\n");
    await project.ok("down");
  });

  it("does not start without its share, and never shows the password", async () => {
    const project = testProject(cluster, "nas");
    // Nothing listens there, and most kernels of test machines lack CIFS anyway.
    const o = `username=me,password=${PASSWORD}`;
    const volumes = { films: { driver_opts: { type: "cifs", o, device: "//127.0.0.1/films" } } };
    project.write(
      { app: script(`echo STARTED; ${IDLE}`, { volumes: ["films:/films"] }) },
      { volumes },
    );
    const { code, stdout, stderr } = await project.run("up", "-d");
    expect(code).toBe(1);
    expect(stderr).toContain("cannot mount the cifs share //127.0.0.1/films");
    const logs = await project.ok("logs");
    expect(logs).not.toContain("STARTED");
    const unit = await cluster.ok("cat", "nas-app@1.service");
    const daemons = cluster.machines.map(({ daemon }) => daemon.output());
    expect([stdout, stderr, logs, unit, ...daemons].join()).not.toContain(PASSWORD);
    await project.ok("down", "-v");
  });

  it("gets none of them with a limited credential, but may have hooks", async () => {
    const project = testProject(cluster, "tenant", {}, true);
    const keys = {
      volumes: ["share:/share", "memory:/memory", "bound:/bound"],
      gpus: "all",
      devices: ["example.com/gpu=0"],
      runtime: "nvidia",
      ports: ["[::1]:8080:80"],
      device_cgroup_rules: ["c 188:* rwm"],
      cgroup: "host",
      pre_stop: [{ command: "true", privileged: true }],
    };
    const volumes = {
      share: NFS,
      memory: { driver_opts: { type: "tmpfs", device: "tmpfs" } },
      bound: { driver_opts: { type: "none", o: "bind", device: cluster.root } },
    };
    // Each key has a service of its own, so that no refusal hides another.
    const services = Object.entries(keys).map(([key, value]) => [
      key,
      script(IDLE, { [key]: value, environment: { NVIDIA_VISIBLE_DEVICES: "all" } }),
    ]);
    project.write(Object.fromEntries(services), { volumes });
    const { code, stderr } = await project.run("up", "-d");
    expect(code).toBe(1);
    const refused = stderr.split("\n").filter((line) => !line.startsWith("warning:"));
    const paths = Object.keys(keys).map((key) => `${key}.${key}`);
    for (const path of [...paths, ...[0, 1, 2].map((index) => `volumes.volumes[${index}]`)]) {
      const at = refused.findIndex((line) => line.includes(`services.${path}`));
      expect(refused[at + 1], path).toMatch(/hint: .*(an admin|without driver_opts)/);
    }

    // As the hint says, an admin deploys the service. The credential still deploys the others.
    const admin = testProject(cluster, "tenant");
    const app = script(IDLE, { post_start: [{ command: "touch /started" }] });
    const both = { app, monitor: script(IDLE, { cgroup: "host" }) };
    for (const one of [admin, project]) one.write(both);
    await admin.ok("up", "-d", "monitor");
    await project.ok("up", "-d", "app");
    await project.ok("exec", "-T", "app", "ls", "/started");
    expect((await project.run("exec", "-T", "monitor", "true")).code).toBe(1);
    await project.ok("down");
  });

  it("fails the commands that run a failing post_start, and keeps running", async () => {
    const project = testProject(cluster, "hooked");
    const withHook = (command: string) =>
      project.write({ app: script(IDLE, { post_start: [{ command }], scale: 2 }) });
    withHook("false");
    for (const command of [["up", "-d"], ["restart"]]) {
      const { code, stderr } = await project.run(...command);
      expect([code, stderr]).toEqual([1, expect.stringContaining("the hook false failed")]);
      await waitFor("both hooks", async () => {
        const states = await cluster.api.states();
        return states.filter(({ warnings }) => warnings?.join().includes("the hook")).length === 2;
      });
      await project.ok("exec", "-T", "app", "true");
    }
    // The replica that is updated last still has the failure.
    withHook("true");
    await project.ok("up", "-d");
    await project.ok("down");
  });

  it("follows its share to another machine during a partition, and never runs on both", async () => {
    const project = testProject(cluster, "writer");
    const write = "while :; do echo $id >>/data/writes; sleep 0.1; done";
    const writer = script(`id=$(cat /proc/sys/kernel/random/uuid); ${write}`, {
      volumes: ["share:/data"],
      restart: "always",
      post_start: [{ command: ["sh", "-c", "echo start >>/data/hooks"] }],
      pre_stop: [{ command: ["sh", "-c", "echo stop >>/data/hooks"] }],
    });
    project.write({ app: writer }, { volumes: { share: NFS } });
    // This kernel may lack NFS. A directory that all machines see takes the same way through mount(2).
    const share = mkdtempSync(join(cluster.root, "share-"));
    const content = (await project.ok("convert"))
      .replace('":/export"', JSON.stringify(share))
      .replace(/"addr=.*?"/, '"bind"');
    const file = join(cluster.root, "writer-app@.container");
    writeFileSync(file, `${content}\n[X-Flotilla]\nMachine=n2 n3\n`);
    await cluster.ok("submit", file);
    await cluster.ok("start", "writer-app@1.service");
    const lines = (name: string) => readFileSync(join(share, name), "utf8").trim().split("\n");
    const first = await cluster.machineOf("writer-app@1.service");
    expect(lines("hooks")).toEqual(["start"]);

    await first.host.disconnect();
    const ofOthers = () => lines("writes").filter((id, _, [earliest]) => id !== earliest);
    await waitFor("writes of another container", () => ofOthers().length >= 10);
    await waitFor(
      "the move",
      async () => (await cluster.machineOf("writer-app@1.service")) !== first,
    );
    await first.host.reconnect();
    await waitFor("the machine", async () => (await cluster.api.machines()).length === 3);
    await cluster.ok("stop", "writer-app@1.service");
    const turns = lines("writes").filter((id, index, all) => id !== all[index - 1]);
    expect(turns).toEqual([...new Set(turns)]);
    expect(lines("hooks").slice(-2)).toEqual(["start", "stop"]);
  });
});
