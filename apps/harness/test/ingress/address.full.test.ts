import { spawn } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { childOf } from "../../src/cluster/boot.js";
import { waitFor } from "../../src/index.js";
import { canRunNetworkCluster, runOn, startNetworkCluster } from "../network/cluster.js";
import { untilFinished } from "../support.js";

const ADDRESS = "10.77.0.200";
const WEB = `[Service]
ExecStart=/bin/busybox httpd -f -p 8080 -h /etc
[X-Flotilla]
Ingress=shop.test 8080 tls=off
[X-Fleet]
Global=true
`;

/** The address's remaining lifetime on a machine in seconds, or 0. */
async function lifetime({ host }): Promise<number> {
  const { stdout } = await runOn(host, "ip", "-o", "address", "show", "to", ADDRESS);
  return Number(/valid_lft (\d+)sec/.exec(stdout)?.[1] ?? 0);
}

/** Returns a function that tells whether the kernel has removed the address since this call. */
function watchRemoval({ host }): () => boolean {
  const monitor = spawn(host.enter[0], [...host.enter.slice(1), "ip", "monitor", "address"]);
  onTestFinished(() => void monitor.kill());
  let output = "";
  monitor.stdout.on("data", (text) => {
    output += text;
  });
  return () => new RegExp(`^Deleted .*${ADDRESS}`, "m").test(output);
}

it.runIf(canRunNetworkCluster && existsSync("/usr/bin/caddy") && existsSync("/usr/bin/arping"))(
  "keeps a floating address on one machine, and moves it only when that machine fails or leaves",
  { timeout: 400_000 },
  async () => {
    const flags = (name) => (["n3", "n4"].includes(name) ? [] : ["--ingress=false"]);
    const cluster = untilFinished(await startNetworkCluster({ machines: 4, workers: 1, flags }));
    const [n1, admin, manager, worker] = cluster.machines;
    const { api } = admin;
    const state = async () => (await api.ingress.addresses())[0];
    const heldBy = (machine) =>
      waitFor(`${machine.host.name} to hold the address`, async () => {
        const { holder, state: current } = await state();
        return holder === machine.id && current === "held";
      });
    const served = () =>
      waitFor("an answer at the address", async () => {
        const curl = ["curl", "-sf", "-m", "2", "-H", "Host: shop.test"];
        return (await cluster.onClient(...curl, `http://${ADDRESS}/passwd`)).code === 0;
      });
    const bothReady = () =>
      waitFor("two ready machines", async () => {
        return (await state()).candidates.filter(({ ready }) => ready).length === 2;
      });
    const add = ["ingress", "address", "add"];
    await api.put("web.service", { content: WEB, desired: "launched" });

    expect((await cluster.flotilla(...add, cluster.client.ip)).stderr).toMatch(/MAC address/);
    expect((await cluster.flotilla(...add, worker.ip)).stderr).toMatch(/machine n4 has it/);

    // The command fails until its gate exists.
    const [gate, log] = [join(cluster.root, "gate"), join(cluster.root, "holders")];
    const command = `cat ${gate} && echo $FLOTILLA_ADDRESS $FLOTILLA_MACHINE_NAME >> ${log}`;
    const holders = () => readFileSync(log, "utf8").trim().split("\n");
    await waitFor("Caddy", async () => (await api.ingress.info()).proxies.length === 2);
    const added = await cluster.flotilla(...add, ADDRESS, "--command", command);
    expect(added.stderr).toMatch(/was added, but its command has not succeeded .*No such file/);
    expect((await cluster.flotilla("doctor", "-o", "json")).stdout).toContain(
      "ingress-address-command-failing",
    );
    writeFileSync(gate, "");
    await bothReady();
    const first = (await state()).holder === manager.id ? manager : worker;
    const second = first === manager ? worker : manager;
    await heldBy(first);
    await served();
    expect(await cluster.ok("ingress", "address", "ls")).toMatch(/10.77.0.200\s+held\s+n\d\s+2\/2/);

    // A restart that takes longer than the address's lease.
    const wasRemoved = watchRemoval(first);
    await first.endDaemon("SIGUSR2");
    expect(await lifetime(first)).toBeGreaterThan(45);
    await waitFor("the usual lease to be over", async () => (await lifetime(first)) <= 45);
    first.start();
    await waitFor("the usual lifetime", async () => (await lifetime(first)) <= 8);
    await first.printed(/holding a floating address/);

    // The first machine has led the store since `init`.
    await n1.powerOff();
    await n1.powerOn();
    await n1.printed(/node is up/);
    await bothReady();
    expect(wasRemoved()).toBe(false);
    expect(holders()).toEqual([`${ADDRESS} ${first.host.name}`]);

    // The kernel removes the address from a machine whose daemon hangs.
    const pid = childOf(first.daemon.pid);
    process.kill(pid, "SIGSTOP");
    await waitFor(
      "the other machine to have the address",
      async () => (await lifetime(second)) > 0,
    );
    expect(wasRemoved()).toBe(true);
    // nsenter stops together with its child.
    for (const each of [pid, first.daemon.pid]) process.kill(each, "SIGCONT");
    await heldBy(second);
    await first.printed(/no longer holding/);
    expect(await lifetime(first)).toBe(0);
    await served();

    await bothReady();
    await admin.ok("drain", second.host.name);
    await heldBy(first);
    expect(await lifetime(second)).toBe(0);
    await admin.ok("uncordon", second.host.name);
    await bothReady();
    await served();

    await first.powerOff();
    const lostAt = performance.now();
    await served();
    console.log(`served again after ${Math.round(performance.now() - lostAt)} ms`);
    await heldBy(second);
    const order = [first, second, first, second].map(({ host }) => host.name);
    expect(holders()).toEqual(order.map((name) => `${ADDRESS} ${name}`));
    const events = await admin.ok("events", "-n", "2000");
    expect(events.match(/(?<!no longer) holds 10.77.0.200/g)).toHaveLength(4);

    // Without a quorum the address lapses, and it returns with the quorum.
    const hasLapsed = watchRemoval(second);
    await Promise.all([n1.host.disconnect(), admin.host.disconnect()]);
    await waitFor("the address to lapse", hasLapsed);
    await Promise.all([n1.host.reconnect(), admin.host.reconnect()]);
    await served();
    // A write that is sent during the election may time out.
    const idle = { content: "[Service]\nExecStart=/bin/true\n", desired: "inactive" };
    await waitFor("a write", () => api.put("idle.service", idle));

    await admin.ok("ingress", "address", "rm", ADDRESS);
    await waitFor("the address to be removed", async () => (await lifetime(second)) === 0);
    expect(await api.ingress.addresses()).toEqual([]);
  },
);
