import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { waitFor } from "../../src/index.js";
import { script, testProject } from "../compose/test-project.js";
import { writeFiles } from "../images/support.js";
import { BUSYBOX, type NetworkCluster } from "../network/cluster.js";
import { journalOf } from "../observe.js";
import { canRunSmallDisks, fillDisk, startOnSmallDisks } from "./small-disks.js";

const IDLE = "exec sleep 9999";

describe.skipIf(!canRunSmallDisks)("three machines with small disks", () => {
  let cluster: NetworkCluster;
  let disks: AsyncDisposable | undefined;
  beforeAll(async () => {
    const started = await startOnSmallDisks(500e6, { workers: 2, flags: ["--rebalance-after=2"] });
    [disks, cluster] = [started, started.cluster];
    await cluster.loadBusybox();
  });
  afterAll(() => disks?.[Symbol.asyncDispose]());

  /** The sorted names of the machines that run the active units with this prefix. */
  async function placesOf(prefix: string): Promise<string> {
    const states = await cluster.api.states();
    return states
      .filter(({ name, active }) => name.startsWith(prefix) && active === "active")
      .map(({ machine }) => cluster.machines.find(({ id }) => id === machine)?.name)
      .sort()
      .join(" ");
  }
  const until = (prefix: string, places: string) =>
    waitFor(`${prefix} on ${places}`, async () => (await placesOf(prefix)) === places);
  const start = (name: string, container: string, more: string) => {
    const content = `[Container]\nImage=${BUSYBOX}\nStopTimeout=1\n${container}\n${more}\n`;
    const file = join(
      writeFiles(cluster.root, { [`${name}.container`]: content }),
      `${name}.container`,
    );
    return cluster.ok("start", "--no-block", file);
  };

  it("moves a container that cannot be prepared, whatever its restart policy", async () => {
    const obstacle = join(cluster.machines[2].data, "containers");
    writeFileSync(obstacle, "");
    onTestFinished(() => rmSync(obstacle));
    const prefersN3 = "[X-Flotilla]\nAffinity=flotilla.name=n3";
    const endless = "[Unit]\nStartLimitIntervalSec=0\n[Service]\nRestart=always\nRestartSec=200ms";
    await start("once", "Exec=sleep 9999", prefersN3);
    await start("always", "Exec=sleep 9999", `${prefersN3}\n${endless}`);
    for (const unit of ["once.service", "always.service"]) {
      expect((await cluster.machineOf(unit)).name).not.toBe("n3");
    }
    await cluster.ok("destroy", "once", "always");
  });

  it("deploys around full disks, with a warning about the second copy", async () => {
    for (const machine of cluster.machines.slice(1)) onTestFinished(fillDisk(machine, 0.03));
    const probe = testProject(cluster, "shop", {
      Dockerfile: `FROM ${BUSYBOX}\nRUN echo hi >/hi\n`,
    });
    const { image: _, ...web } = script(IDLE, { restart: "always", deploy: { replicas: 2 } });
    probe.write({ web: { ...web, build: "." } });
    const { code, stderr } = await probe.run("up", "--build", "-d");
    expect({ code, stderr }).toEqual({
      code: 0,
      stderr: expect.stringContaining("no second copy"),
    });
    expect(await placesOf("shop-web")).toBe("n1 n1");
    await waitFor("doctor to name the cause", async () => {
      const { findings } = await cluster.api.doctor();
      return findings.some(
        ({ code, cause }) => code === "image-one-copy" && cause?.includes("disk-full"),
      );
    });
    await probe.ok("down");
  });

  it("spreads replicas again without a failed request, unless that is turned off", async () => {
    const project = testProject(cluster, "site");
    const replica = (more: object) =>
      script("mkdir -p /www; echo ok >/www/index.html; exec httpd -f -h /www", {
        healthcheck: { test: "wget -qO- 127.0.0.1", interval: "1s" },
        deploy: { replicas: 3, update_config: { monitor: "2s", parallelism: 0 } },
        ...more,
      });
    project.write({
      web: replica({}),
      fixed: replica({ "x-flotilla": { rebalance: false } }),
      client: script("while :; do wget -qO- web || echo failed; usleep 50000; done", {
        depends_on: { web: { condition: "service_healthy" } },
        "x-flotilla": { machine: "n1" },
      }),
    });
    await cluster.ok("cordon", "n3");
    await project.ok("up", "-d");
    const answers = async () =>
      (await journalOf(cluster.api, "site-client@1")).match(/^(ok|failed)$/gm) ?? [];
    await waitFor("requests", async () => (await answers()).length > 10);
    const before = (await answers()).length;
    await cluster.ok("uncordon", "n3");
    await until("site-web", "n1 n2 n3");
    const moved = (await answers()).length;
    await waitFor("more requests", async () => (await answers()).length > moved + 20);
    expect(new Set((await answers()).slice(before))).toEqual(new Set(["ok"]));

    expect(await placesOf("site-fixed")).not.toContain("n3");
    await cluster.ok("rebalance");
    await until("site-fixed", "n1 n2 n3");
    await project.ok("down");
  });

  it("names the data on a machine before it is drained or removed", async () => {
    const prefersN3 = "[X-Flotilla]\nAffinity=flotilla.name=n3";
    await start("db", "Volume=data:/data\nExec=sleep 9999", prefersN3);
    await start("cache", 'Volume=/data\nExec=sh -c "touch /data/row; exec sleep 9999"', prefersN3);
    await start("blank", "Volume=/data\nExec=sleep 9999", `${prefersN3}\nSticky=no`);
    await until("", "n3 n3 n3");
    const plan = await waitFor("the volumes to be examined", async () => {
      const text = await cluster.ok("plan", "drain", "n3");
      return text.includes("volume of cache") && !text.includes("volume of blank") && text;
    });
    expect(plan).toContain("db.service stays on n3: volume data is on n3");
    expect(await cluster.ok("rebalance")).not.toContain("cache");

    const refused = await cluster.flotilla("drain", "n3");
    expect(refused.code).toBe(1);
    expect(refused.stderr).toContain("cache.service stays: its anonymous volume is on n3");
    expect(await placesOf("cache")).toBe("n3");
    await waitFor("only the empty volume to be discarded", async () => {
      const left = (await cluster.api.volumes.list()).filter((one) => one.machineName === "n3");
      return `${left.map(({ name }) => name.replace(/-\w{12}$/, "")).sort()}` === "anon-cache,data";
    });

    const removal = await cluster.flotilla("machine", "remove", "n3");
    expect(removal.code).toBe(1);
    expect(removal.stderr).toMatch(/cannot remove n3: it holds .*volume data.*volume move/s);
    expect(await placesOf("db")).toBe("n3");
    await cluster.ok("machine", "remove", "--force", "n3");
    await cluster.machines[2].printed(/aside \(it may hold volumes\)/);
  });
});
