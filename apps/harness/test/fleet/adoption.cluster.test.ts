import { setTimeout as sleep } from "node:timers/promises";
import { canCreateCgroups } from "@flotilla/test-support/abilities";
import { describe, expect, it } from "vitest";
import { FencedService } from "../../src/failover/fenced-service.js";
import { FlotillaCluster, type Member, PATIENCE, waitFor } from "../../src/index.js";
import { temporaryDirectory, untilFinished } from "../support.js";

const UNIT = "fenced.service";
/** Long enough for a restart, even on a busy host. */
const TTL_SECONDS = 10 * PATIENCE;
/** Short, but longer than a two-second pause. */
const SHORT_TTL_SECONDS = 4 * PATIENCE;

async function start(members: number, ttlSeconds: number) {
  const directory = temporaryDirectory();
  const flags = [`--machine-ttl=${ttlSeconds}`];
  const cluster = untilFinished(await FlotillaCluster.start({ directory, members, flags }));
  const service = new FencedService(directory, cluster.clientUrls);
  const endpoint = "[X-Flotilla]\nService=fenced\nPort=8080\n";
  await cluster.other().api.put(UNIT, { content: service.unit(endpoint), desired: "launched" });
  const machine = await waitFor("the unit to run", async () => {
    const [state] = await cluster.other().api.states();
    return state?.active === "active" && state.machine;
  });
  const pid = await waitFor("its first work", () => service.alive()[0]);
  return { cluster, service, machine, pid, member: await cluster.byMachine(machine) };
}

async function expectAdopted(member: Member, pid: number): Promise<void> {
  const [report] = await waitFor("the unit's status", () => member.api.status(UNIT));
  expect(report).toMatchObject({ active: "active", sub: "running", mainPid: pid, restarts: 0 });
  await waitFor("its endpoint", async () => {
    return (await member.api.service("fenced")).endpoints.length === 1;
  });
}

describe.skipIf(!canCreateCgroups)("units while flotillad is down", () => {
  it("a killed flotillad that comes back in time adopts them", async () => {
    const { service, member, pid } = await start(1, TTL_SECONDS);
    await member.kill();
    member.start();
    await member.ready();
    await expectAdopted(member, pid);
    expect(service.lives()).toHaveLength(1);
    // The new daemon controls the adopted unit: destroying it stops the process.
    await member.api.destroy(UNIT);
    await waitFor("the unit to end", () => service.alive().length === 0);
  });

  it("if flotillad does not return, its units stop before another machine starts them", async () => {
    const { cluster, service, member, machine } = await start(3, SHORT_TTL_SECONDS);
    await member.kill();
    await waitFor("the unit to run elsewhere", async () => {
      const states = await cluster.other(member).api.states();
      return states.some((state) => state.active === "active" && state.machine !== machine);
    });
    await waitFor("its second life", () => service.lives().length === 2);
    expect(service.alive()).toHaveLength(1);
    expect(service.overlaps()).toEqual([]);
  });

  it("SIGUSR2 hands over: nothing moves or stops, even if flotillad is down for longer than the TTL", async () => {
    const { cluster, service, member, machine, pid } = await start(3, SHORT_TTL_SECONDS);
    member.process.signal("SIGUSR2");
    expect(await member.process.exited).toEqual({ code: 0, signal: null });
    await sleep((SHORT_TTL_SECONDS + 2) * 1_000);
    expect(service.alive()).toEqual([pid]);
    const witness = cluster.other(member);
    expect((await witness.api.machines()).map(({ id }) => id)).toContain(machine);
    expect((await witness.api.unit(UNIT)).target).toBe(machine);
    expect((await witness.api.service("fenced")).endpoints).toHaveLength(1);
    member.start();
    await member.ready();
    await expectAdopted(member, pid);
    await sleep((SHORT_TTL_SECONDS + 1) * 1_000);
    expect((await witness.api.states()).map((state) => state.machine)).toEqual([machine]);
    expect(service.lives()).toHaveLength(1);
  });
});
