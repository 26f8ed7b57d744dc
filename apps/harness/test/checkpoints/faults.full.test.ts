import { join } from "node:path";
import { isActiveDeployment } from "@flotilla/client/internal";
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
import { canRunStandby, SLOWLY } from "../standby/support.js";

const CAPTURE = ["prepare", "precopy", "stop", "freeze", "snapshot", "copy"];
const STEPS = [
  ...CAPTURE.map((step) => ["checkpoint", step]),
  ...[...CAPTURE, "stage", "settle"].map((step) => ["rollback", step]),
];
const FAULTS = ["n1", "n2", "n3", "the leader's process"];
const CASES = STEPS.flatMap((step, i) => sampleOf(FAULTS, i).map((fault) => [...step, fault]));

/** Appends each line that it receives, and answers once that is synced. */
const store = (machine: string, volume: string, version: number) =>
  script(
    `V=${version}; exec nc -ll -p 7000 -e sh -c 'read l && echo "$l" >>/data/lines && sync /data/lines && echo ok'`,
    {
      restart: "always",
      volumes: [`${volume}:/data`],
      "x-flotilla": { machine },
    },
  );

/** Each line goes to n1's own directory, then to a plain volume on n2, and then to snapshots on n3. */
const model = (version: number) => ({
  services: {
    first: store("n1", "/mnt/first", version),
    second: store("n2", "second", version),
    third: script(
      `run=v${version}-$(cat /proc/sys/kernel/random/uuid); i=0
      while i=$((i + 1)); do
        for to in first second; do until [ "$(echo $run.$i | timeout 3 nc -w 1 $to 7000)" = ok ]; do sleep 0.1; done; done
        echo $run.$i >>/data/lines; sync /data/lines; sleep 0.05
      done`,
      { restart: "always", volumes: ["third:/data"], "x-flotilla": { machine: "n3" } },
    ),
  },
  volumes: { second: {}, third: { "x-flotilla": { snapshots: true } } },
});

describe.runIf(canRunStandby && hasDisks)("checkpoints under faults", { timeout: 600_000 }, () => {
  let cluster: NetworkCluster;
  let project: ReturnType<typeof shellProject>;
  /** The version that runs, and the last that was used. */
  let [running, newest] = [1, 1];
  const lastDeployment = async () => (await cluster.api.deployments.list("shop")).at(-1);
  /** A path below /tmp would not count as data. */
  const mountDisk = (machine: NetworkMachine) =>
    machine.exec("mount", "--bind", machine.disk.files, "/mnt");

  /** Reads the third first, so that the others have at least its lines. */
  async function readLines() {
    const volumes = await cluster.api.volumes.list();
    const [n1, n2, n3] = cluster.machines;
    const pathOf = ({ data }, name: string) =>
      `${data}/volumes/${name}/${volumes.find((one) => one.name === name && one.state === "ready").id}`;
    const read = async (machine, directory: string) =>
      new Set(
        (await machine.exec("cat", `${directory}/lines`)).stdout.match(/v\d+-[\w-]{36}\.\d+/g),
      );
    const third = await read(n3, pathOf(n3, "shop_third"));
    return [await read(n1, "/mnt/first"), await read(n2, pathOf(n2, "shop_second")), third];
  }

  /** Waits until one version writes everywhere, and checks that the three places agree. */
  async function writes(version: number): Promise<Set<string>> {
    const [, , before] = await waitFor("the volumes", readLines, SLOWLY);
    const hasGrown = async () => {
      const all = await readLines();
      return (
        [...all[2]].some((line) => line.startsWith(`v${version}-`) && !before.has(line)) && all
      );
    };
    const [first, second, third] = await waitFor(`writes of version ${version}`, hasGrown, SLOWLY);
    const current = [...third].at(-1).split(".")[0];
    for (const other of [first, second]) {
      expect([...third].filter((line) => !other.has(line))).toEqual([]);
      // A run that ended may have left one line unfinished.
      const runs = [...other]
        .filter((line) => !third.has(line) && !line.startsWith(current))
        .map((line) => line.split(".")[0]);
      expect(runs).toEqual([...new Set(runs)]);
    }
    for (const service of ["first", "second"]) {
      expect((await cluster.api.unit(`shop-${service}@1.service`)).content).toContain(
        `V=${version};`,
      );
    }
    return third;
  }

  async function isClean(): Promise<boolean> {
    const kept = (await cluster.api.projects.revisions("shop")).filter(
      (one) => one.checkpoint,
    ).length;
    for (const machine of cluster.machines) {
      const find = `cd ${machine.data}; ls checkpoints; ls volumes/.pool/snapshots/checkpoint/shop_third`;
      expect((await machine.exec("sh", "-c", find)).stdout.split("\n").length - 1).toBe(kept);
    }
    expect((await cluster.machines[0].exec("ls", "-A", "/mnt/first")).stdout).toBe("lines\n");
    expect((await cluster.api.volumes.list()).map(({ state }) => state)).toEqual([
      "ready",
      "ready",
    ]);
    return true;
  }

  /** Runs a command, and causes the fault once the leader has begun the step. */
  async function disturb(command: string, step: string, fault: string) {
    const count = ({ daemon }) => daemon.output().split(`checkpoint step: ${step}`).length;
    const counts = cluster.machines.map(count);
    const ended = project.run(command);
    const hasBegun = () => cluster.machines.find((machine, i) => count(machine) > counts[i]);
    const leader = await waitFor(`the step ${step}`, hasBegun, { ...SLOWLY, intervalMs: 10 });
    const victim = cluster.machines.find(({ name }) => name === fault);
    if (victim === undefined) await leader.restartDaemon("SIGKILL");
    else {
      await victim.powerOff();
      await victim.host.reset();
      await victim.boot();
      await mountDisk(victim);
      victim.start();
    }
    const isOver = async () => {
      for (const { api } of cluster.machines) expect((await api.health()).status).toBe("ok");
      const last = await lastDeployment();
      return !isActiveDeployment(last) && last;
    };
    const outcome = await waitFor("the end of the deployment", isOver, SLOWLY);
    await ended;
    console.log(
      `${step}, ${fault} (${leader.name} led): ${outcome.phase}, data ${outcome.data}; ${outcome.failure?.message ?? ""}`,
    );
    return outcome;
  }

  async function upgrade(): Promise<void> {
    project.write(model(++newest));
    await project.ok("flotilla compose up --checkpoint");
    running = newest;
  }

  beforeAll(async () => {
    const flags = ["--machine-ttl=6", "--ingress=false"];
    cluster = await startNetworkCluster({ flags, diskBytes: 3 * 2 ** 30, prepare: mountDisk });
    await cluster.loadBusybox();
    project = shellProject(cluster, "shop", model(1));
    await project.ok("flotilla compose up");
  }, 600_000);

  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("changes nothing if a disk has no room", async () => {
    const before = await writes(running);
    const [, n2] = cluster.machines;
    const ballast = join(n2.disk.files, "ballast");
    await n2.exec(
      "sh",
      "-c",
      `fallocate -l $(($(df --output=avail -B1 ${n2.data} | tail -1) - 200000000)) ${ballast}`,
    );
    const [units, history] = await Promise.all([
      cluster.api.units(),
      cluster.api.projects.revisions("shop"),
    ]);
    const next = model(++newest);
    project.write({ ...next, services: { ...next.services, added: script("sleep 9999") } });
    const { code, stderr } = await project.run("flotilla compose up --checkpoint");
    await n2.exec("rm", ballast);
    expect([code, stderr]).toEqual([
      1,
      expect.stringMatching(/on n2: it needs \d+ MiB .* nothing was changed/),
    ]);
    const hashes = (all) => all.map(({ name, hash }) => [name, hash]);
    expect(hashes(await cluster.api.units())).toEqual(hashes(units));
    const failed = { outcome: "failed", reverted: expect.arrayContaining(["added"]) };
    expect(await cluster.api.projects.revisions("shop")).toMatchObject([...history, failed]);
    const runs = new Set([...before, ...(await writes(running))].map((line) => line.split(".")[0]));
    expect(runs.size).toBe(1);
    await waitFor("no leftovers", isClean, SLOWLY);
  });

  it.for(CASES)(
    "ends a %s wholly before or after its step %s, if %s fails",
    async ([kind, step, fault]) => {
      const earlier = await writes(running);
      const former = running;
      if (kind === "checkpoint") {
        project.write(model(++newest));
        const { data, phase } = await disturb("flotilla compose up --checkpoint", step, fault);
        // The fault may also hit the update that follows the checkpoint.
        if (data === "done" && phase !== "done") await project.ok("flotilla compose up");
        if (data === "done") running = newest;
        expect([...(await writes(running))]).toEqual(expect.arrayContaining([...earlier]));
        if (data === "done") {
          const { revision } = (await cluster.api.projects.revisions("shop")).findLast(
            (one) => one.checkpoint,
          );
          await project.ok(`flotilla compose rollback --data --yes ${revision}`);
          running = former;
        }
      } else {
        await upgrade();
        const later = await writes(running);
        const { data } = await disturb("flotilla compose rollback --data --yes", step, fault);
        if (data === "done") running = former;
        else expect([...(await writes(running))]).toEqual(expect.arrayContaining([...later]));
      }
      const lines = [...(await writes(running))];
      expect(lines).toEqual(expect.arrayContaining([...earlier]));
      const isNewest = (line: string) => line.startsWith(`v${newest}-`);
      for (const some of await readLines())
        expect([...some].some(isNewest)).toBe(running === newest);
      await waitFor("no leftovers", isClean, SLOWLY);
    },
  );
});
