import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { childOf } from "../../src/cluster/boot.js";
import { chooseSeed, seededRandom } from "../../src/process/random.js";
import { canRunSmallDisks, fillDisk, startOnSmallDisks } from "../disk/small-disks.js";
import { BUSYBOX, type NetworkMachine } from "../network/cluster.js";
import { untilFinished } from "../support.js";
import { canRunStandby, SLOWLY, settled, volumeOn } from "./support.js";

const MINUTES = Number(process.env["MINUTES"] ?? 0);

/**
 * Each write is a line `RUN COUNT UPTIME`. It goes to two volumes, and then to a journal that all machines
 * share. The rewritten blob keeps transfers busy, so that faults cut some of them.
 */
const WRITER = `run=$(cat /proc/sys/kernel/random/uuid); count=0
while :; do
  line="$run $((count += 1)) $(cut -d ' ' -f 1 /proc/uptime)"
  echo $line >>/a/log && echo $line >>/b/log && echo $line >>/shared/journal
  head -c 200000 /dev/urandom >/a/blob
  sleep 0.1
done`;

const unitFile = (shared: string) => `[Container]
Image=${BUSYBOX}
Exec=sh /shared/writer
StopSignal=KILL
Volume=a:/a
Volume=b:/b
Volume=${shared}:/shared
[X-Flotilla]
VolumePolicy=a standby=yes
VolumePolicy=b standby=yes
`;

const linesOf = (text: string) => text.split("\n").filter(Boolean);
const timeOf = (line: string) => Number(line.split(" ")[2]) * 1_000;

it.runIf(canRunStandby && canRunSmallDisks)(
  "standby volumes have one writer and discard no write, under faults",
  { timeout: (MINUTES + 20) * 60_000 },
  async () => {
    const seed = chooseSeed();
    const random = seededRandom(seed);
    console.log(`SEED=${seed}`);
    const flags = ["--machine-ttl=5", "--ingress=false"];
    const { cluster } = untilFinished(await startOnSmallDisks(3 * 2 ** 30, { flags }));
    const shared = join(cluster.root, "shared");
    mkdirSync(shared);
    writeFileSync(join(shared, "writer"), WRITER);
    writeFileSync(join(shared, "journal"), "");
    await cluster.loadBusybox();
    await cluster.api.put("writer.container", { content: unitFile(shared), desired: "launched" });

    const journal = () => linesOf(readFileSync(join(shared, "journal"), "utf8"));
    async function writes(count = 10): Promise<void> {
      const before = journal().length;
      await waitFor("writes", () => journal().length >= before + count, SLOWLY);
    }
    const seenBy = (witness: NetworkMachine, what: string, holds: (volume) => boolean) =>
      waitFor(what, async () => holds(await volumeOn(cluster, witness, "a")), SLOWLY);
    async function takesOver(second: NetworkMachine): Promise<void> {
      await seenBy(second, "a failover", ({ primary }) => primary === second);
      // Another machine's flotillad may be the one that hangs.
      const isHere = ({ machine, active }) => machine === second.id && active === "active";
      await waitFor("the writer", async () => (await second.api.states()).some(isHere), SLOWLY);
      await writes();
    }
    const signal = ({ daemon }: NetworkMachine, name: string) =>
      process.kill(childOf(daemon.pid), name);

    const faults = {
      async "partition of the primary"({ primary, second }) {
        await primary.host.disconnect();
        await takesOver(second);
        await primary.host.reconnect();
      },
      async "hung flotillad"({ primary, second }) {
        signal(primary, "SIGSTOP");
        await takesOver(second);
        signal(primary, "SIGCONT");
        // nsenter has stopped with its child.
        process.kill(primary.daemon.pid, "SIGCONT");
      },
      async "crash of flotillad"({ primary }) {
        await primary.restartDaemon("SIGKILL");
      },
      async "lost quorum"({ primary, epoch }) {
        const others = cluster.machines.filter((one) => one !== primary);
        for (const { host } of others) await host.disconnect();
        const isKilled = async () =>
          !(await primary.exec("ps", "-eo", "args")).stdout.includes("sh /shared/writer");
        await waitFor("the helper to kill the writer", isKilled, SLOWLY);
        for (const { host } of others) await host.reconnect();
        await writes();
        expect((await settled(cluster, "a")).standby.epoch).toBe(epoch);
      },
      async "full standby, and then power loss"({ primary, second }) {
        const free = fillDisk(second, 0.12);
        const ballast = join(second.data, "volumes/.pool/ballast");
        const fill = `fallocate -l $(($(df -B1 --output=avail "\${0%/*}" | tail -1) - 8000000)) "$0"`;
        await second.exec("sh", "-c", fill, ballast);
        await seenBy(primary, "a lagging standby", ({ standby }) => standby.lagMs > 10_000);
        expect((await primary.flotilla("doctor")).stdout).toMatch(/standby on n\d is behind/);
        await writes();
        await primary.powerOff();
        await second.exec("rm", ballast);
        free();
        await seenBy(second, "a refusal", ({ standby }) => standby.state === "waiting");
        expect((await second.flotilla("doctor")).stdout).toMatch(/would lose up to .*promote a/s);
        expect(await second.ok("volume", "promote", "a")).toMatch(
          /a, b on .* lost the writes after/,
        );
        await takesOver(second);
        await primary.powerOn();
      },
      async "power loss of the standby"({ second }) {
        await second.powerOff();
        await writes(20);
        await second.powerOn();
      },
    };

    const failovers = new Map();
    const names = Object.keys(faults);
    const end = Date.now() + MINUTES * 60_000;
    for (let round = 0; round < names.length || Date.now() < end; round++) {
      const name = names[round] ?? names[Math.floor(random() * names.length)];
      const { primary, second, standby } = await settled(cluster, "a");
      await writes(1 + Math.floor(random() * 20));
      console.log(name);
      await faults[name]({ primary, second, epoch: standby.epoch });
      await writes();
      for (const one of (await settled(cluster, "a")).standby.failovers) failovers.set(one.at, one);
    }

    await cluster.ok("stop", "writer");
    const written = journal();
    const runs = written
      .map((line) => line.split(" ")[0])
      .filter((run, i, all) => run !== all[i - 1]);
    expect(runs, "runs that overlap").toEqual([...new Set(runs)]);

    const logs = { a: [], b: [] };
    for (const { name, id, machine, state } of await cluster.api.volumes.list()) {
      const holder = cluster.machines.find((one) => one.id === machine);
      const { stdout } = await holder.exec("cat", join(holder.data, "volumes", name, id, "log"));
      logs[name].push({ state, lines: new Set(linesOf(stdout)) });
    }
    const current = (name: string) => logs[name].find(({ state }) => state === "ready").lines;
    expect(
      [...current("b")].filter((line) => !current("a").has(line)),
      "b ahead of a",
    ).toEqual([]);
    expect(current("a").size - current("b").size).toBeLessThanOrEqual(runs.length);
    expect(written.filter((line) => !logs.a.some(({ lines }) => lines.has(line)))).toEqual([]);

    // Orphans are listed oldest first, so they are in the order of their failovers.
    const orphans = logs.a.filter(({ state }) => state === "orphaned");
    expect(orphans).toHaveLength(failovers.size);
    for (const [i, { lossMs, manual }] of [...failovers.values()].entries()) {
      const lost = [...orphans[i].lines].filter((line) => !current("a").has(line));
      const spanMs = lost.length === 0 ? 0 : timeOf(lost.at(-1)) - timeOf(lost[0]);
      console.log(`lost ${Math.round(spanMs)} ms, stated ${lossMs} ms${manual ? ", by hand" : ""}`);
      expect(spanMs).toBeLessThanOrEqual(manual ? lossMs : Math.min(lossMs, 10_000));
    }
  },
);
