import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { sampleOf } from "@flotilla/test-support/campaign";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import {
  type NetworkCluster,
  type NetworkMachine,
  startNetworkCluster,
} from "../network/cluster.js";
import { hasDisks } from "../network/disk.js";
import { SLOWLY } from "../standby/support.js";
import { canBackUp, passwordFile } from "./support.js";

const IS_FROZEN = `grep -qs 'frozen 1' $(awk '$3 == "cgroup2" { print $2; exit }' /proc/mounts)$(sed -n 's/^0:://p' /proc/$(pgrep -of 'WRITE[R]=')/cgroup)/cgroup.events`;
/** Each step runs a program with these arguments, and waits there until the test has caused its fault. */
const STEPS = {
  "the first copy": "case $0$* in */find*%C@*) true ;; *) false ;; esac",
  "the freeze": `case $0$* in */find*%C@*) ${IS_FROZEN} ;; *) false ;; esac`,
  "the assembly": "case $0$* in */rm*.flotilla-copy-*) true ;; *) false ;; esac",
  "the upload": "case $0$* in */restic*backup*method=freeze*) true ;; *) false ;; esac",
};
const CAPTURES = { backup: "backup run", checkpoint: "compose up --checkpoint" };
const FAULTS = ["a kill", "a full disk", "a power loss"];
const POINTS = Object.keys(CAPTURES).flatMap((capture) =>
  Object.keys(STEPS)
    .filter((step) => capture === "backup" || step !== "the upload")
    .map((step) => [capture, step]),
);
const CASES = POINTS.flatMap(([capture, step], position) =>
  sampleOf(FAULTS, position).map((fault) => [capture, step, fault]),
);

/** Appends numbers, and syncs each. It also rewrites a file, so that each pass has something to copy. */
const WRITER = `WRITER=1; i=$(tail -n 1 /data/lines || echo 0)
  while sleep 0.2; do
    echo $((i + 1)) >>/data/lines && i=$((i + 1)); sync /data/lines; head -c 65536 /dev/urandom >/data/noise
  done`;

describe.runIf(canBackUp && hasDisks)("a capture under faults", { timeout: 600_000 }, () => {
  let cluster: NetworkCluster;
  let machine: NetworkMachine;
  let project: ReturnType<typeof shellProject>;
  const gate = (name: string) => join(cluster.root, `gate-${name}`);

  /** Puts a script that can wait in front of the programs that mark the steps. */
  function addGates({ env, home }: NetworkMachine): void {
    const directory = join(home, "gates");
    mkdirSync(directory, { recursive: true });
    for (const name of ["find", "rm", "restic"]) {
      const real = execFileSync("sh", ["-c", `command -v ${name}`], { encoding: "utf8" }).trim();
      const wait = `touch "$GATE-reached"; while [ -e "$GATE-step" ]; do sleep 0.1; done`;
      const text = `#!/bin/sh\nGATE=${join(home, "../gate")}\nif [ -e "$GATE-step" ] && . "$GATE-step"; then ${wait}; fi\nexec ${real} "$@"\n`;
      writeFileSync(join(directory, name), text, { mode: 0o755 });
    }
    env["PATH"] = `${directory}:${env["PATH"] ?? process.env["PATH"]}`;
  }
  async function onMachine(text: string): Promise<string> {
    const { code, stdout, stderr } = await machine.exec("sh", "-ec", text);
    expect(code, stderr).toBe(0);
    return stdout;
  }
  /** Returns how many lines a volume has. None may be missing. */
  async function linesIn(volume: string, synced = false): Promise<number> {
    const { id } = (await cluster.api.volumes.list()).find(
      ({ name, state }) => name === volume && state === "ready",
    );
    const file = join(machine.data, "volumes", volume, id, "lines");
    const lines = (await onMachine(`cat ${file}; ${synced ? `sync ${file}` : ""}`))
      .split("\n")
      .slice(0, -1);
    expect(lines.filter((line, i) => line !== `${i + 1}`)).toEqual([]);
    return lines.length;
  }
  const grows = (count: number) =>
    waitFor("the writer to continue", async () => (await linesIn("shop_data")) > count + 2, SLOWLY);

  beforeAll(async () => {
    const options = { machines: 2, workers: 1, diskBytes: 2 ** 30, flags: ["--ingress=false"] };
    cluster = await startNetworkCluster({ ...options, prepare: addGates });
    machine = cluster.machines[1];
    await cluster.loadBusybox();
    const settings = ["--password-file", passwordFile(cluster), "--schedule=2099-01-01"];
    await cluster.ok("backup", "configure", join(cluster.root, "repository"), ...settings);
    const more = { restart: "always", volumes: ["data:/data"], "x-flotilla": { machine: "n2" } };
    project = shellProject(cluster, "shop", {
      services: { db: script(WRITER, more) },
      volumes: { data: {} },
    });
    await project.ok("flotilla compose up -d");
    await grows(0);
  }, 600_000);

  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it.each(CASES)("survives, in a %s at %s, %s", async (capture, step, fault) => {
    const began = await linesIn("shop_data", true);
    rmSync(gate("reached"), { force: true });
    writeFileSync(gate("step"), STEPS[step]);
    const command = project.run(`flotilla ${CAPTURES[capture]}`);
    await waitFor(step, () => existsSync(gate("reached")), SLOWLY);
    const synced = await linesIn("shop_data", true);
    const filler = join(machine.data, "filler");
    if (fault === "a power loss") await machine.powerOff();
    else if (fault === "a full disk") {
      await machine.exec("sh", "-c", `fallocate -l 1G ${filler}; cat /dev/zero >>${filler}`);
    } else {
      // systemd kills the shell that would thaw as well.
      await machine.exec("sh", "-c", "kill -KILL $(pgrep -f 'cgroup[.]freeze')");
      await machine.endDaemon("SIGKILL");
    }
    rmSync(gate("step"));
    if (fault === "a power loss") await machine.powerOn();
    if (fault === "a kill") machine.start();
    const { code } = await command;
    await onMachine(`rm -f ${filler}`);
    await grows(synced);
    if (code === 0 && capture === "backup") {
      await cluster.ok("backup", "restore", "shop_data", "--as", "check", "--machine", "n2");
      expect(await linesIn("check")).toBeGreaterThanOrEqual(began);
      await cluster.ok("volume", "rm", "check");
    }
    const isClean = async () => {
      const kept = (await cluster.api.projects.revisions("shop")).filter((one) => one.checkpoint);
      const list = (paths: string) =>
        onMachine(`cd ${machine.data}; ls -d ${paths} 2>/dev/null | wc -l`);
      expect(Number(await list("*/scratch/*/copies checkpoints/*/*/.flotilla-copy-*"))).toBe(0);
      expect(Number(await list("checkpoints/*"))).toBe(kept.length);
      return (await cluster.api.backups.status()).running.length === 0;
    };
    await waitFor("no leftovers", isClean, SLOWLY);
  });

  it("still makes a backup and a checkpoint that restore, also without room for a copy", async () => {
    const began = await linesIn("shop_data");
    await project.ok("flotilla compose up --checkpoint; flotilla compose rollback --data --yes");
    expect(await linesIn("shop_data")).toBeGreaterThanOrEqual(began);
    const filler = join(machine.data, "filler");
    await onMachine(
      `fallocate -l $(($(df -B1 --output=avail ${machine.data} | tail -1) - 200000000)) ${filler}`,
    );
    const { code, stderr } = await project.run("flotilla backup run");
    expect([code, stderr]).toEqual([0, expect.stringContaining("shop_data had no local copy")]);
    await onMachine(`rm ${filler}`);
    await cluster.ok("backup", "restore", "shop_data", "--as", "last", "--machine", "n2");
    expect(await linesIn("last")).toBeGreaterThanOrEqual(began);
  });
});
