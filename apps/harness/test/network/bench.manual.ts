// Figures for docs/reference/benchmarks.md: npm run bench:network. Needs root, podman and iperf3.
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  BUSYBOX,
  type NetworkCluster,
  type NetworkMachine,
  startNetworkCluster,
} from "./cluster.js";
import { attachmentOf, containerFile, enterOf, startLoad } from "./containers.js";

const ROUNDS = Number(process.env["ROUNDS"] ?? 15);
const WARM_UP = 2;

const median = (values: number[]) => values.toSorted((a, b) => a - b)[values.length >> 1];

async function sh(machine: NetworkMachine, script: string): Promise<string> {
  const result = await machine.exec("sh", "-ec", script);
  expect(result.code, result.stderr + result.stdout).toBe(0);
  return result.stdout;
}

describe("benchmarks", { timeout: 900_000 }, () => {
  let cluster: NetworkCluster;
  const launch = (name: string, content: string) =>
    cluster.api.put(`${name}.service`, { content, desired: "launched" });

  async function attach(name: string, machine: NetworkMachine, alias: string): Promise<string> {
    await launch(name, containerFile(machine, `Network=bench:alias=${alias}`));
    return (await attachmentOf(machine, name)).address;
  }

  async function serviceAddress(alias: string): Promise<string> {
    return (await cluster.api.network()).services.find(({ name }) => name === alias)!.address;
  }

  it("starts a container with a network, against podman", async () => {
    await using own = await startNetworkCluster({ machines: 1 });
    await own.buildBusybox();
    const host = await own.addMachine("podman");
    const directory = join(host.home, "podman");
    mkdirSync(join(directory, "layer/bin"), { recursive: true });
    const conf = '[containers]\ndefault_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]\n';
    writeFileSync(join(directory, "containers.conf"), conf);
    host.env["CONTAINERS_CONF"] = join(directory, "containers.conf");
    const podman = [
      ...["podman", "--root", join(directory, "root"), "--network-config-dir", directory],
      ...["--runtime=crun", "--cgroup-manager=cgroupfs", "--events-backend=none"],
    ];
    // These mounts are the host's own. crun refuses cgroup v1 beside v2.
    await sh(
      host,
      "umount /sys/fs/cgroup/unified 2>/dev/null || true; mount -t tmpfs lib /var/lib",
    );
    await sh(host, `cd ${directory}/layer; cp /bin/busybox bin; tar -cf ../layer.tar .`);
    await sh(host, `${podman.join(" ")} import ${directory}/layer.tar ${BUSYBOX}`);
    const command = ["/bin/busybox", "sleep", "1000"];
    const start = [...podman, "run", "-d", "--pull=never", "--network=bridge", BUSYBOX, ...command];
    // With one container left running, neither side pays for its bridge in a round.
    await sh(host, start.join(" "));

    const times = { submitted: [] as number[], starting: [] as number[], podman: [] as number[] };
    for (let round = 0; round < WARM_UP + ROUNDS; round++) {
      const name = `bench${round}.service`;
      const content = `[Container]\nImage=${BUSYBOX}\nExec=${command.join(" ")}\nStopSignal=KILL\nNetwork=bench\n`;
      const submitted = Date.now();
      await own.api.put(name, { content, desired: "launched" });
      const { changedAt } = await waitFor(name, async () =>
        (await own.api.states()).find((state) => state.name === name && state.active === "active"),
      );
      const { timestamp: starting } = (await own.api.journal(name).next()).value;
      await own.api.destroy(name);
      await sleep(500);
      const began = performance.now();
      const { code, stdout, stderr } = await host.exec(...start);
      const theirs = performance.now() - began;
      expect(code, stderr).toBe(0);
      await host.exec(...podman, "rm", "--force", "--time=0", stdout.trim());
      if (round < WARM_UP) continue;
      times.submitted.push(changedAt - submitted);
      times.starting.push(changedAt - starting);
      times.podman.push(theirs);
    }
    await host.exec(...podman, "rm", "--all", "--force", "--time=0");
    const theirs = median(times.podman);
    const compared = (ms: number) => `${ms} ms (${(ms / theirs).toFixed(2)}x)`;
    console.log(
      `podman run -d: ${theirs.toFixed(0)} ms; start on the machine: ${compared(median(times.starting))}, ` +
        `target at most 0.3x; with submission and scheduling: ${compared(median(times.submitted))}`,
    );
  });

  describe("on three managers", () => {
    beforeAll(async () => {
      const flags = ["--machine-ttl=3", "--network-backend=vxlan"];
      cluster = await startNetworkCluster({ flags });
      await cluster.buildBusybox();
    });
    afterAll(() => cluster?.[Symbol.asyncDispose]());

    it("sends through a service address, against a hand-built VXLAN", async () => {
      const [n1, n2] = cluster.machines;
      const sender = enterOf(n1, await attach("sender", n1, "sender"));
      const receiver = enterOf(n2, await attach("receiver", n2, "receiver"));
      // The usual recipe: each host bridges a container and the tunnel, and has no firewall.
      const plain = [await cluster.addMachine("a"), await cluster.addMachine("b")];
      for (const [i, host] of plain.entries()) {
        await sh(
          host,
          `ip netns add c; ip link add name sw0 type bridge; ip link set sw0 up
          sysctl -qw net.bridge.bridge-nf-call-iptables=0 || true
          ip link add name vx type vxlan id 7 remote ${plain[1 - i].ip} dstport 4789 dev eth0
          ip link add name ve mtu 1450 type veth peer name eth0 mtu 1450 netns c
          ip link set vx master sw0 up; ip link set ve master sw0 up
          ip -n c address add 192.168.9.${i + 1}/24 dev eth0; ip -n c link set eth0 up`,
        );
      }
      const inC = ["nsenter", "--net=/run/netns/c"];
      await n2.exec(...receiver, "iperf3", "--server", "--daemon");
      await plain[1].exec(...inC, "iperf3", "--server", "--daemon");
      const measure = (machine: NetworkMachine, enter: string[], target: string) =>
        waitFor("iperf3", async () => {
          const { stdout } = await machine.exec(...enter, "iperf3", "-c", target, "-t", "1", "-J");
          const { sum_received, cpu_utilization_percent: cpu } = JSON.parse(stdout).end;
          const rate = sum_received.bits_per_second / 1e9;
          return { rate, perCore: (100 * rate) / (cpu.host_total + cpu.remote_total) };
        });
      const service = await serviceAddress("receiver");
      const rounds = [];
      for (let round = 0; round < ROUNDS; round++) {
        const ours = await measure(n1, sender, service);
        rounds.push({ ours, theirs: await measure(plain[0], inC, "192.168.9.2") });
      }
      // The second figure varies less on a busy machine.
      for (const [key, unit] of [
        ["rate", "Gbit/s"],
        ["perCore", "Gbit per CPU second"],
      ]) {
        const [ours, theirs] = ["ours", "theirs"].map((side) =>
          median(rounds.map((round) => round[side][key])),
        );
        console.log(
          `${unit}: service address ${ours.toFixed(2)}, hand-built VXLAN ${theirs.toFixed(2)}; ` +
            `${(ours / theirs).toFixed(2)}x (target: at least 0.9x)`,
        );
      }
    });

    it("counts a client's errors while a daemon restarts and the store's leader dies", async () => {
      const machines = cluster.machines.slice(0, 3);
      const { leader } = (await cluster.api.cluster()).store;
      const victim = machines.find(({ name }) => name === leader)!;
      const survivor = machines.find((machine) => machine !== victim)!;
      for (const machine of machines) await attach(`web-${machine.name}`, machine, "web");
      const client = await attach("client", survivor, "client");
      const stop = await startLoad(survivor, client, await serviceAddress("web"));
      await survivor.restartDaemon();
      await sleep(1_000);
      const killed = Date.now();
      await victim.powerOff();
      await sleep(10_000);
      const requests = await stop();
      const failed = requests.filter(({ body }) => body.startsWith("error"));
      const troubled = requests.filter(
        ({ body, start, end }) => end > killed && (body.startsWith("error") || end - start > 500),
      );
      const seconds = (Math.max(killed, ...troubled.map(({ end }) => end)) - killed) / 1000;
      console.log(
        `${requests.length} requests; ${failed.filter(({ end }) => end <= killed).length} failed during the restart, ` +
          `${failed.filter(({ end }) => end > killed).length} after the kill; ` +
          `the last error or delay ended ${seconds.toFixed(1)} s after it (target: 5 s)`,
      );
    });
  });
});
