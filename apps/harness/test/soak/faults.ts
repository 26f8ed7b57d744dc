// Faults that last until an operator acts. Doctor must name each one first, and an alert must arrive.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import { BUSYBOX, type NetworkMachine, runOn } from "../network/cluster.js";
import { run } from "../run.js";
import type { Context } from "./disruptions.js";
import { canLimitMemory, limitMemory, MEMORY_PEAK } from "./memory.js";
import { SLOWLY } from "./shop.js";

interface Expected {
  /** The machine on which doctor runs. */
  readonly asked?: NetworkMachine;
  /** The ID of doctor's first finding. */
  readonly cause: RegExp;
  readonly alert?: RegExp;
}

/** Waits until doctor names the cause first, and an alert has arrived since `since`. */
async function reported({ shop, log }: Context, since: number, expected: Expected): Promise<void> {
  const { asked = shop.survivor, cause, alert = cause } = expected;
  const diagnosis = async () => {
    const ids = (await asked.api.doctor()).findings.map(({ id }) => id);
    expect(ids[0], ids.join()).toMatch(cause);
    return ids;
  };
  log(`doctor reports ${(await waitFor("doctor to name the cause", diagnosis, SLOWLY)).join(" ")}`);
  const arrival = () =>
    shop.alerts.acknowledged.find((each) => each.sentAt > since && alert.test(each.id));
  const { id, sentAt } = await waitFor(`an alert that matches ${alert}`, arrival, SLOWLY);
  log(`the alert ${id} arrived after ${Math.round((sentAt - since) / 1_000)} s`);
}

/** An alert that is still firing would not be sent again, so each fault starts without its own. */
async function begin({ shop, log }: Context, text: string, cause: RegExp): Promise<number> {
  const isClear = async () =>
    !(await shop.survivor.api.alerts.list())[0].firing.some((id) => cause.test(id));
  await waitFor(`the alert ${cause} to clear`, isClear, { ...SLOWLY, timeoutMs: 420_000 });
  log(text);
  return Date.now();
}

export async function fillDisk(context: Context): Promise<void> {
  const { smallMachine: machine } = context.shop;
  const cause = new RegExp(`^disk-full:${machine.name}$`);
  const since = await begin(context, `fill the disk of ${machine.name}`, cause);
  const filler = join(machine.data, "filler");
  // fallocate keeps what it has allocated when it runs out of space.
  expect((await run("fallocate", ["-l", "10G", filler])).stderr).toContain("No space left");
  await reported(context, since, { cause });
  rmSync(filler);
}

export async function memoryPeak(context: Context): Promise<void> {
  const { shop, random, log } = context;
  if (!canLimitMemory) return log("no memory peak: it needs the memory controller of cgroup v1");
  const machine = shop.cluster.machines[random() < 0.5 ? 0 : 2];
  const cause = new RegExp(`^out-of-memory:${machine.name}$`);
  // A machine whose units moved away during its reboot has no DNS server until it runs a container.
  await shop.spread();
  const since = await begin(context, `exhaust 1 GB of memory on ${machine.name}`, cause);
  const own = async () =>
    (await machine.exec("pgrep", "-f", "^flotilla-dns|^\\S*caddy ")).stdout.split("\n");
  // After a restart of the daemon, the previous DNS server lives on for a few seconds.
  await waitFor("one DNS server", async () => {
    return (await machine.exec("pgrep", "-c", "-f", "^flotilla-dns")).stdout.trim() === "1";
  });
  const before = await own();
  {
    using _ = limitMemory(machine, 2 ** 30);
    // The daemon counts the kills in its new group from this check on.
    await shop.survivor.api.doctor();
    const container = `Image=${BUSYBOX}\nExec=sh -c "${MEMORY_PEAK}"\nStopSignal=KILL`;
    const content = `[Container]\n${container}\n[X-Fleet]\nMachineID=${machine.id}\n`;
    await shop.survivor.api.put("peak.container", { content, desired: "launched" });
    await reported(context, since, { cause });
    await shop.survivor.ok("destroy", "peak.service");
  }
  expect([machine.daemon.running, await own()]).toEqual([true, expect.arrayContaining(before)]);
}

/** The machine then moves back, because the clients know only its first address. */
export async function changeAddress(context: Context): Promise<void> {
  const { shop, log } = context;
  const machine = shop.cluster.machines[2];
  const other = machine.ip.replace(/\d+$/, "103");
  const cause = new RegExp(`^store-member-down:${machine.name}$`);
  const bootAt = async (ip: string) => {
    await machine.powerOff();
    await machine.host.reset();
    const [, gateway] = /via (\S+)/.exec((await runOn(machine.host, "ip", "route")).stdout);
    const script = `ip -4 address flush dev eth0; ip address add ${ip}/24 dev eth0; ip route add default via ${gateway}`;
    expect(await runOn(machine.host, "sh", "-ec", script)).toMatchObject({ code: 0 });
    await machine.boot();
  };
  const repair = async (ip: string) => {
    const isGone = async () =>
      !(await shop.survivor.api.machines()).some(({ id }) => id === machine.id);
    await waitFor(`the lease of ${machine.name} to end`, isGone, SLOWLY);
    log(`tell ${machine.name} its address ${ip}`);
    const result = await machine.setUp("init", `--public-ip=${ip}`);
    expect(result, result.stderr).toMatchObject({ code: 0 });
    machine.start();
    await machine.printed(/node is up/);
  };
  await context.checkLeaks();
  const since = await begin(context, `reboot ${machine.name} with the address ${other}`, cause);
  await bootAt(other);
  machine.start();
  await machine.printed(/does not have the address/);
  await reported(context, since, { cause });
  await machine.endDaemon("SIGTERM");
  await repair(other);
  await shop.recovered();
  await bootAt(machine.ip);
  await repair(machine.ip);
}

/** The survivor is only partitioned, so that it keeps its leaks. */
export async function rebootWithoutQuorum(context: Context): Promise<void> {
  const { shop, log } = context;
  const [n1, n2, n3] = shop.cluster.machines;
  await context.checkLeaks();
  log("power n3 off, partition n2 and reboot n1");
  const since = Date.now();
  await Promise.all([n1.powerOff(), n2.host.disconnect(), n3.powerOff()]);
  await n1.powerOn();
  const cause = /^store-member-down:n[23]$/;
  await reported(context, since, { asked: n1, cause, alert: /^store-no-quorum:n1$/ });
  const hasDatabase = async () => (await n1.exec("pgrep", "-x", "postgres")).code === 0;
  await waitFor("n1 to run its database", hasDatabase, SLOWLY);
  await Promise.all([n2.host.reconnect(), n3.powerOn()]);
  await Promise.all([n1.printed(/node is up/), n3.printed(/node is up/)]);
}
