import { rmSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { untilLogged } from "../observe.js";
import { CALLERS } from "./project.js";
import { script, testProject } from "./test-project.js";

let cluster: NetworkCluster;
const stateOf = async (unit: string) =>
  (await cluster.api.states()).find(({ name }) => name === unit);
const on = (machine: string) => ({ "x-flotilla": { machine } });
const DOCKERFILE = { Dockerfile: `FROM ${BUSYBOX}\nCOPY Dockerfile /built\n` };

describe.runIf(canRunNetworkCluster)("Compose on a manager and a worker", () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 2, workers: 1, flags: ["--machine-ttl=15"] });
    await cluster.loadBusybox();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it.concurrent.for(CALLERS)(
    "waits for a container that restarts until it can run, but not beyond the limit, for $caller",
    async ({ prefix, isLimited }) => {
      const app = testProject(cluster, `${prefix}patient`, {}, isLimited);
      const policy = { deploy: { restart_policy: { delay: "700ms" } }, volumes: ["runs:/runs"] };
      const counting =
        "echo >>/runs/n; [ $(wc -l </runs/n) -gt 8 ] && exec sleep 1000; echo no database; exit 1";
      app.write(
        {
          late: script(counting, policy),
          never: script("echo no database; exit 1", { restart: "always" }),
          typo: script("", { command: ["no-such-program"], deploy: policy.deploy }),
        },
        { volumes: { runs: {} } },
      );
      expect(await app.ok("up", "late")).toMatch(
        /late-1: keeps exiting.*no database.*late-1: running/s,
      );
      const { code, stderr } = await app.run("up", "--wait-timeout=8", "never");
      expect([code, stderr]).toEqual([1, expect.stringContaining("never-1 keeps exiting")]);
      expect((await app.run("up", "typo")).stderr).toContain("typo-1 cannot run its command");
      await app.ok("down");
    },
  );

  it.concurrent.for(CALLERS)(
    "runs a scheduled service on its schedule only, for $caller",
    async ({ prefix, isLimited }) => {
      const app = testProject(cluster, `${prefix}cron`, {}, isLimited);
      const write = (schedule: string) =>
        app.write({ job: script("echo ran", { "x-flotilla": { schedule } }) });
      write("2199-01-01");
      await app.ok("up");
      expect(await app.ok("up")).toContain("is up to date");
      await app.ok("stop");
      expect((await cluster.api.unit(`${prefix}cron-job.timer`)).desired).not.toBe("launched");
      await app.ok("start");
      expect((await cluster.api.unit(`${prefix}cron-job.timer`)).desired).toBe("launched");
      expect((await cluster.api.unit(`${prefix}cron-job@1.service`)).desired).toBe("inactive");
      write("*:*:0/3");
      await app.ok("up");
      await untilLogged(cluster.api, `${prefix}cron-job@1`, /^ran$.*^ran$/ms);
      expect((await app.ok("logs")).match(/\| ran/g).length).toBeGreaterThanOrEqual(2);
      await app.ok("down");
      expect(
        (await cluster.api.units()).filter(({ name }) => name.startsWith(`${prefix}cron-`)),
      ).toEqual([]);
    },
  );

  it.concurrent.for(CALLERS)(
    "restarts replicas in turn, and keeps their files until --force-recreate, for $caller",
    async ({ prefix, isLimited }) => {
      const app = testProject(cluster, `${prefix}turns`, {}, isLimited);
      const slow =
        "rm -f /ready; echo >>/starts; sleep 2; [ -e /broken ] && exit 1; touch /ready; exec sleep 1000";
      const depends_on = { web: { condition: "service_healthy", restart: true } };
      app.write({
        web: script(slow, {
          scale: 2,
          healthcheck: { test: "test -e /ready", start_period: "5m" },
        }),
        proxy: script("exec sleep 1000", { depends_on }),
      });
      await app.ok("up");
      const starts = async () =>
        (await app.ok("exec", "-T", "--index=2", "web", "wc", "-l", "/starts")).split(" ")[0];
      let fewest = 2;
      const restarting = app.ok("restart", "-t", "0", "web");
      for (let isOver = false; !isOver;) {
        const web = (await cluster.api.states()).filter(({ name }) =>
          name.startsWith(`${prefix}turns-web`),
        );
        fewest = Math.min(
          fewest,
          web.filter(({ health, active }) => active === "active" && health === "healthy").length,
        );
        isOver = await Promise.race([
          restarting.then(() => true),
          new Promise((done) => setTimeout(done, 200, false)),
        ]);
      }
      expect(await restarting).toMatch(/web-1: restarted.*web-2: restarted.*proxy-1: restarted/s);
      expect(fewest).toBe(1);
      expect(await starts()).toBe("2");

      await app.ok("exec", "-T", "--index=1", "web", "touch", "/broken");
      const { mainPid } = await stateOf(`${prefix}turns-web@2.service`);
      const { code, stderr } = await app.run("restart", "--no-deps", "web");
      expect([code, stderr]).toEqual([
        1,
        expect.stringMatching(/cannot restart web: \S+-web-1 failed/),
      ]);
      expect((await stateOf(`${prefix}turns-web@2.service`)).mainPid).toBe(mainPid);

      await app.ok("up", "--force-recreate", "web");
      expect(await starts()).toBe("1");
      expect(await cluster.ok("restart", `${prefix}turns-web@`)).toContain(
        "Restarted the instances",
      );
      await app.ok("down");
    },
  );

  it.concurrent("builds an image that it cannot pull", async () => {
    const app = testProject(cluster, "unpublished", DOCKERFILE);
    // Nothing listens on this port of the cluster's own network.
    const image = `${cluster.client.ip}:5000/app:1`;
    app.write({ web: script("test -e /built && exec sleep 1000", { image, build: "." }) });
    const { code, stdout, stderr } = await app.run("up");
    expect(code, stderr).toBe(0);
    expect(stdout).toMatch(/Pulling .*Building .*web-1: running/s);
    await app.ok("down");
  });

  it("does not run a finished one-shot service again when its machine dies", async () => {
    const [manager, worker] = cluster.machines;
    const app = testProject(cluster, "once");
    // The server also exits with 0, but only when it is stopped.
    app.write({
      setup: script("echo ran"),
      server: script("trap 'exit 0' TERM; sleep 1000 & wait"),
    });
    await cluster.ok("cordon", manager.name);
    await app.ok("up");
    const tied = testProject(cluster, "tied");
    tied.write({ db: script("exec sleep 1000", { volumes: ["db:/db"] }) }, { volumes: { db: {} } });
    await tied.ok("up");
    await cluster.ok("uncordon", manager.name);
    await waitFor(
      "the exit's record",
      async () => (await cluster.api.unit("once-setup@1.service")).exited,
    );
    await worker.powerOff();
    await waitFor(
      "the server to move",
      async () => (await stateOf("once-server@1.service"))?.machine === manager.id,
    );
    expect((await cluster.api.unit("once-setup@1.service")).target).toBeUndefined();
    expect(await app.ok("ps", "-a")).toMatch(/setup-1\s+-\s+exited/);
    expect(await app.ok("up")).toContain("setup-1: exited on n1");
    expect((await tied.run("up")).stderr).toMatch(/which is down.*it starts as soon as a machine/s);
    expect((await tied.run("run", "--rm", "db", "true")).stderr).toContain("may be down");

    await manager.restartDaemon("SIGTERM");
    await waitFor("the server", async () => (await stateOf("once-server@1.service"))?.mainPid > 0);
    expect((await app.ok("logs", "setup")).match(/\| ran/g)).toHaveLength(1);
    expect(await app.run("down")).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("cannot confirm the stop of once-server-1"),
    });
    await app.ok("down", "--accept", "may-still-run");
  });

  it("rebuilds an image whose copies are lost", async () => {
    const [manager, worker] = cluster.machines;
    await worker.powerOff();
    const app = testProject(cluster, "lost", DOCKERFILE);
    app.write({
      web: script("exec sleep 1000", {
        image: "localhost/lost",
        build: ".",
        restart: "always",
        ...on("n1"),
      }),
    });
    await app.ok("up");
    await manager.stop();
    rmSync(join(manager.data, "images"), { recursive: true });
    await manager.restartDaemon();
    await waitFor("the loss", async () =>
      (await cluster.api.images.list()).every(({ machines }) => machines.length === 0),
    );
    await cluster.loadBusybox();
    expect(await app.ok("up")).toMatch(/Building localhost\/lost.*is up/s);
    expect((await stateOf("lost-web@1.service")).mainPid).toBeGreaterThan(0);
  });
});
