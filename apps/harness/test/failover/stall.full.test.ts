import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import { PATIENCE, waitFor } from "../../src/index.js";
import { type Machine, Site } from "../membership/machines.js";

const TTL_MS = 3_000 * PATIENCE;
const STALL_MS = 3 * TTL_MS;
const UNIT = "[Service]\nExecStart=/bin/sleep 100000\n";
const PINGS =
  "[Service]\nWatchdogSec=4\nNotifyAccess=all\nRestart=always\n" +
  "ExecStart=/bin/sh -c 'while sleep 0.5; do systemd-notify --no-block WATCHDOG=1; done'\n";
const UNITS = 6;

const site = new Site();
const managers: Machine[] = [];
const workers: Machine[] = [];

beforeAll(async () => {
  const add = (name) => site.local(name, `--machine-ttl=${TTL_MS / 1_000}`);
  for (const name of ["m1", "m2", "m3"]) managers.push(await add(name));
  for (const name of ["w1", "w2"]) workers.push(await add(name));
  const [first, ...others] = managers;
  await first.init();
  for (const machine of [...others, ...workers]) {
    const role = workers.includes(machine) ? "worker" : "manager";
    await machine.join((await first.api.membership.createJoinToken({ role })).token);
  }
  await allUp();
  for (let i = 1; i < UNITS; i++) {
    await first.api.put(`web@${i}.service`, { content: UNIT, desired: "launched" });
  }
  await first.api.put("pings.service", { content: PINGS, desired: "launched" });
  expect(new Set((await running()).map((line) => line.split(" ")[1])).size).toBe(5);
}, 120_000 * PATIENCE);

afterAll(async () => {
  resume(site.machines);
  await site[Symbol.asyncDispose]();
});

const allUp = () => managers[0].sees("voter up", "voter up", "voter up", "worker up", "worker up");

function running(): Promise<string[]> {
  return waitFor("all units to be active", async () => {
    const states = (await managers[0].api.states()).filter(({ active }) => active === "active");
    const places = states.map(({ name, machine, mainPid }) => `${name} ${machine} ${mainPid}`);
    return places.length === UNITS && places.sort();
  });
}

function pause(machines: readonly Machine[]): void {
  for (const { daemon } of machines) daemon!.pause();
}

function resume(machines: readonly Machine[]): void {
  for (const { daemon } of machines) daemon?.resume();
}

/** Resumes all other machines, and then this one once the leader has acted on its expired lease. */
async function resumeLast(last: Machine): Promise<void> {
  const others = site.machines.filter((machine) => machine !== last);
  const acted = new RegExp(
    `"machine":"${last.id}".*(delaying a machine's failover|"decided")`,
    "g",
  );
  const count = () => others.flatMap(({ daemon }) => daemon!.output().match(acted) ?? []).length;
  const before = count();
  resume(others);
  await waitFor(`the leader to miss ${last.name}`, () => count() > before);
  resume([last]);
}

const STALLS: Record<string, () => Promise<void>> = {
  async "all daemons stall together"() {
    pause(site.machines);
    await sleep(STALL_MS);
    resume(site.machines);
  },
  async "the managers stall"() {
    pause(managers);
    await sleep(STALL_MS);
    resume(managers);
  },
  async "the managers stall, and one of them resumes late"() {
    pause(managers);
    await sleep(STALL_MS);
    await resumeLast(managers[0]);
  },
  async "all daemons stall, and a worker resumes late"() {
    pause(site.machines);
    await sleep(STALL_MS);
    await resumeLast(workers[0]);
  },
  async "the workers lose their leases, and the managers then stall for longer than the delay"() {
    pause(workers);
    await managers[0].sees("voter up", "voter up", "voter up", "worker down", "worker down");
    pause(managers);
    await sleep(40_000);
    resume(managers);
    // A placement shows that the leader has planned while the workers were still away.
    await waitFor("a write", () =>
      managers[0].api.put("probe.service", { content: UNIT, desired: "loaded" }),
    );
    await waitFor("a plan", async () =>
      (await managers[0].api.states()).some(({ name }) => name === "probe.service"),
    );
    resume(workers);
  },
};

it.each(Object.keys(STALLS))(
  "moves and restarts no unit if %s",
  async (name) => {
    const before = await running();
    await STALLS[name]();
    // A lease that the stall has cost expires within a TTL of the store's return.
    await allUp();
    await sleep(2 * TTL_MS);
    await allUp();
    expect(await running()).toEqual(before);
  },
  120_000 * PATIENCE,
);
