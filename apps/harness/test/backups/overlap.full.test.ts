import { statSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { shellProject } from "../compose/project.js";
import { BUSYBOX, type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilRunIn } from "../observe.js";
import { canBackUp, passwordFile } from "./support.js";

/** Logs its starts and stops in /data/events, and takes a while for each. */
const MEMBER = `trap 'rm /ready; echo "$(cut -d" " -f1 /proc/uptime) down" >>/data/events; sleep 2; exit' TERM
  sleep 2; echo "$(cut -d" " -f1 /proc/uptime) up" >>/data/events; touch /ready; sleep 9999 & wait`;
const UNTIL_GO = "while [ ! -e /data/go ]; do sleep 0.1; done";

const on = (machine: string, volumes: string[], script = "exec sleep 9999", more = {}) => ({
  image: BUSYBOX,
  init: true,
  command: ["sh", "-c", script],
  volumes,
  "x-flotilla": { machine },
  ...more,
});
const STOPPED = { "x-flotilla": { backup: "stop" } };

describe.runIf(canBackUp)("operations that meet", { timeout: 600_000 }, () => {
  let cluster: NetworkCluster;

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 2, workers: 1, flags: ["--ingress=false"] });
    // Paths below /tmp do not count as data.
    await cluster.machines[1].exec("mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", "/mnt");
    await cluster.loadBusybox();
    const settings = ["--password-file", passwordFile(cluster), "--schedule=2099-01-01"];
    await cluster.ok("backup", "configure", join(cluster.root, "repository"), ...settings);
  }, 600_000);

  afterAll(() => cluster?.[Symbol.asyncDispose]());

  async function up(name: string, model: object, files = {}) {
    const project = shellProject(cluster, name, model, files);
    onTestFinished(() =>
      project.run("flotilla compose kill; flotilla compose down -v -t 0").then(() => {}),
    );
    await project.ok("flotilla compose up -d");
    const inside = (service: string, script: string) =>
      untilRunIn(cluster.api, `${name}-${service}@1`, script);
    return { ...project, inside };
  }
  const pidOf = async (unit: string) =>
    (await cluster.api.states()).find(({ name }) => name === `${unit}@1.service`)?.mainPid;
  /** Starts a command, and resolves once it has printed some text or ended. */
  async function begin(project, command: string, text: string) {
    let hasEnded = false;
    const ended = project.run(`: >output; ${command} >output 2>&1`).finally(() => {
      hasEnded = true;
    });
    await waitFor(text, async () => hasEnded || project.read("output").includes(text));
    return { ended };
  }

  it("lets a backup wait for a migration that uses the database over the network", async () => {
    const model = (version: number) => ({
      services: {
        db: on("n1", ["data:/data"], "echo ok >/data/index.html; exec httpd -f -p 80 -h /data"),
        migrate: on(
          "n1",
          [],
          version === 1 ? "true" : "until wget -qO- db/go; do sleep 0.1; done",
          {
            depends_on: ["db"],
          },
        ),
        web: on("n1", [], `exec sleep 999${version}`, {
          depends_on: { migrate: { condition: "service_completed_successfully" } },
        }),
      },
      volumes: { data: STOPPED },
    });
    const project = await up("migrating", model(1));
    const before = await pidOf("migrating-db");
    project.write(model(2));
    const deployed = project.run("flotilla compose up -d");
    await waitFor("the migration", () => pidOf("migrating-migrate"));
    const backup = await begin(
      project,
      "flotilla backup run",
      "waiting for the up of project migrating",
    );
    const during = await pidOf("migrating-db");
    await project.inside("db", "touch /data/go");
    expect([during, (await deployed).code, (await backup.ended).code]).toEqual([before, 0, 0]);
    expect(project.read("output")).toContain("saved migrating_data");
  });

  it("stops the members of a cluster one at a time, and does not call their backups safe", async () => {
    const healthcheck = { test: "test -e /ready", interval: "1s", start_period: "5m" };
    const member = (machine: string, volume: string) =>
      on(machine, [`${volume}:/data`], MEMBER, { healthcheck, stop_grace_period: "1m" });
    const project = await up("galera", {
      services: { a: member("n1", "one"), b: member("n2", "two") },
      volumes: { one: STOPPED, two: STOPPED },
    });
    await cluster.ok("backup", "run");
    const logs = await Promise.all(
      ["a", "b"].map((one) => project.inside(one, "test -e /ready; tail -n +2 /data/events")),
    );
    const events = logs.join("").trim().split("\n");
    events.sort((a, b) => Number.parseFloat(a) - Number.parseFloat(b));
    expect.soft(events.map((line) => line.split(" ")[1])).toEqual(["down", "up", "down", "up"]);
    expect.soft(await cluster.ok("backup", "status")).toContain("it would be lost with the data");
    const { findings } = await cluster.api.doctor();
    expect(findings.map(({ code }) => code)).toContain("backups-on-same-machine");
  });

  it("restores a directory that is used in place, and keeps it in use", async () => {
    const { "x-flotilla": _, ...db } = on("n1", ["./data:/data"]);
    const project = await up("linked", { services: { db } }, { "data/f": "one\n" });
    const { ino } = statSync(join(project.directory, "data"));
    await cluster.ok("backup", "run");
    await project.inside("db", "echo two >/data/f");
    const output = await cluster.ok("backup", "restore", "--project", "linked");
    await project.inside("db", "echo three >>/data/f");
    expect([project.read("data/f"), statSync(join(project.directory, "data")).ino]).toEqual([
      "one\nthree\n",
      ino,
    ]);
    expect(project.read(`${/data\.before-restore-\w+/.exec(output)}/f`)).toBe("two\n");
  });

  it("restores all of a project or nothing, and saves no files of a replacement", async () => {
    const project = await up("whole", {
      services: { db: on("n1", ["data:/data"]), web: on("n2", ["/mnt/a:/a", "/mnt/b:/b"]) },
      volumes: { data: {} },
    });
    const write = (text: string) =>
      Promise.all([
        project.inside("db", `echo ${text} >/data/f`),
        project.inside("web", `echo ${text} | tee /a/f /b/f`),
      ]);
    const read = async () =>
      (await project.inside("db", "cat /data/f")) + (await project.inside("web", "cat /a/f /b/f"));
    const n2 = cluster.machines[1];
    await write("one");
    await project.inside(
      "web",
      "mkdir /a/.flotilla-rollback-0000000000aaaaaa; head -c 40000000 /dev/urandom >/b/large",
    );
    await cluster.ok("backup", "run");
    await write("two");
    const volumes = await cluster.api.volumes.list();

    expect((await cluster.flotilla("backup", "restore", "--project", "whole")).stderr).toContain(
      "both must fit",
    );
    expect
      .soft([await read(), await cluster.api.volumes.list()])
      .toEqual(["two\ntwo\ntwo\n", volumes]);
    expect.soft((await n2.exec("ls", "/mnt")).stdout).toBe("a\nb\n");

    await n2.exec("mount", "-o", "remount,size=512m", "/mnt");
    await cluster.ok("backup", "restore", "--project", "whole");
    expect([await read(), await project.inside("web", "ls -A /a")]).toEqual([
      "one\none\none\n",
      "f\n",
    ]);
  });

  it("stops nothing for a checkpoint while a job runs on another machine", async () => {
    const model = (version: number) => ({
      services: {
        db: on("n1", ["data:/data"]),
        web: on("n2", ["media:/data"], `exec sleep 999${version}`),
      },
      volumes: { data: STOPPED, media: STOPPED },
    });
    const project = await up("waiting", model(1));
    const before = await pidOf("waiting-db");
    await project.ok(`flotilla compose run -d web sh -c 'touch /data/begun; ${UNTIL_GO}'`);
    await project.inside("web", "test -e /data/begun");
    project.write(model(2));
    const deployed = project.run(": >output; flotilla compose up -d --checkpoint >output 2>&1");
    await waitFor(
      "the checkpoint to wait",
      async () =>
        /waiting for \S+ to finish/.test(project.read("output")) ||
        (await pidOf("waiting-db")) !== before,
    );
    const during = await pidOf("waiting-db");
    await project.inside("web", "touch /data/go");
    expect([during, (await deployed).code]).toEqual([before, 0]);
  });

  it("keeps the data that a rollback replaces without copying it", async () => {
    const model = (version: number) => ({
      services: { app: on("n1", ["data:/data"], `exec sleep 999${version}`) },
      volumes: { data: {} },
    });
    const project = await up("renamed", model(1));
    await project.inside("app", "echo one >/data/f");
    project.write(model(2));
    await project.ok("flotilla compose up -d --checkpoint");
    const inode = await project.inside("app", "echo two >/data/f; stat -c %i /data/f");
    await project.ok("flotilla compose rollback --data --yes");
    expect(await project.inside("app", "cat /data/f; echo later >/data/f")).toBe("one\n");
    const [n1] = cluster.machines;
    const kept = await n1.exec("sh", "-c", `stat -c %i ${n1.data}/checkpoints/*/renamed_data/f`);
    expect(kept.stdout.split("\n")).toContain(inode.trim());
    await project.ok("flotilla compose rollback --data --yes");
    expect(await project.inside("app", "cat /data/f")).toBe("two\n");
  });

  it("refuses to remove a machine that has only a user's snapshot", async () => {
    const project = await up("snapped", {
      services: { db: on("n2", ["data:/data"]) },
      volumes: { data: { "x-flotilla": { snapshots: true } } },
    });
    await cluster.api.volumes.createSnapshot("snapped_data");
    await project.ok("flotilla compose down");
    expect((await cluster.flotilla("machine", "remove", "n2")).stderr).toContain(
      "a snapshot of volume snapped_data",
    );
  });
});
