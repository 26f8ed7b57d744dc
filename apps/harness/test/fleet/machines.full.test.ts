import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isAlive } from "@flotilla/test-support";
import { describe, expect, it } from "vitest";
import { PATIENCE, waitFor } from "../../src/index.js";
import { doctorNames } from "../operations/support.js";
import { Fleet, TTL_SECONDS } from "./fleet.js";

const fleet = Fleet.forThisFile();
/** Longer than the machine TTL plus the agent interval, so pending changes have happened. */
const SETTLED_MS = (TTL_SECONDS + 4) * 1_000;

async function threeThatConflict(): Promise<Map<string, string[]>> {
  const option = "[X-Fleet]\nConflicts=conflict.*.service\n";
  const units = [0, 1, 2].map((i) => fleet.unit(`conflict.${i}.service`, option));
  await fleet.ok("start", ...units);
  expect(await fleet.list("list-units", "unit")).toHaveLength(3);
  return fleet.untilActive(3);
}

/** Units that are not where they were. */
function moved(before: Map<string, string[]>, after: Map<string, string[]>): string[] {
  return [...before]
    .filter(([unit, on]) => after.get(unit)?.join() !== on.join())
    .map(([unit]) => unit);
}

describe("fleet's functional suite: machines that come and go", () => {
  it("DynamicClusterNewMemberUnitMigration: a machine stops, its unit moves, nothing else does", async () => {
    await fleet.machines(4);
    const before = await threeThatConflict();
    await (await fleet.byMachine(before.get("conflict.1.service")?.[0])).stop();
    await fleet.untilMachines(3);
    const after = await waitFor("the unit to run again", async () => {
      const active = await fleet.active();
      return active.size === 3 && active;
    });
    expect(moved(before, after)).toEqual(["conflict.1.service"]);
    expect(new Set([...after.values()].flat()).size).toBe(3);
  });

  it("DynamicClusterMemberReboot: a machine is recreated, and one unit moves", async () => {
    const [, second] = await fleet.machines(3);
    const before = await threeThatConflict();
    await second?.kill();
    rmSync(second?.directory ?? "", { recursive: true, maxRetries: 10 });
    second?.start();
    await second?.ready();
    await fleet.untilMachines(3);
    const after = await fleet.untilActive(3);
    expect(moved(before, after)).toHaveLength(1);
  });

  it(
    "SingleNodeConnectivityLoss: without the store no unit changes, and nothing has changed after",
    async () => {
      const [member] = await fleet.machines(1);
      const verbs = { inactive: "submit", loaded: "load", launched: "start" };
      for (const kind of ["single", "global"]) {
        const option = kind === "global" ? "[X-Fleet]\nGlobal=true\n" : "";
        for (const [state, verb] of Object.entries(verbs)) {
          const path = fleet.unit(`${kind}@${state}.service`, option);
          await fleet.ok(verb, ...(verb === "submit" ? [] : ["--no-block"]), path);
        }
      }
      const wanted = await fleet.list("list-unit-files", "unit,dstate");
      expect(wanted.every(([unit, state]) => unit?.includes(`@${state}.`))).toBe(true);
      await fleet.untilActive(2);
      const look = async () => {
        const names = ["single@loaded.service", "global@loaded.service", ...launched];
        const reports = await Promise.all(names.map((name) => member.api.status(name)));
        return reports.flat().map(({ name, active, mainPid }) => ({ name, active, mainPid }));
      };
      const launched = ["single@launched.service", "global@launched.service"];
      const before = await waitFor("all four units", async () => {
        const reports = await look();
        return reports.length === 4 && reports;
      });
      expect(before.map(({ active }) => active)).toEqual([
        "inactive",
        "inactive",
        "active",
        "active",
      ]);
      const store = fleet.store.members[0]?.process;
      store?.pause();
      try {
        await sleep(SETTLED_MS);
        expect(await look()).toEqual(before);
        await doctorNames(member.api, "store-member-down");
      } finally {
        store?.resume();
      }
      await member.ready();
      await sleep(SETTLED_MS);
      expect(await look()).toEqual(before);
      expect(await fleet.list("list-unit-files", "unit,dstate")).toEqual(wanted);
      expect(member.process.output()).not.toMatch(/"msg":"(stopping|unloading)".*@launched/);
    },
    90_000 * PATIENCE,
  );

  it("NodeShutdown: a machine that is told to stop leaves nothing behind", async () => {
    const [first, second] = await fleet.machines(2);
    const id = await first.machineId();
    await fleet.ok("start", fleet.unit("pinned.service", `[X-Fleet]\nMachineID=${id}\n`));
    const pid = (await first.api.status("pinned.service"))[0]?.mainPid ?? 0;
    expect(isAlive(pid)).toBe(true);
    await first.stop();
    expect(isAlive(pid)).toBe(false);
    await expect
      .poll(async () => (await second?.api.machines())?.map((machine) => machine.id))
      .not.toContain(id);
    await expect.poll(() => second?.api.states()).toEqual([]);
  });

  it("DetectMachineId: a second machine of the same ID answers 503, and nothing else", async () => {
    const [first, second] = await fleet.machines(2);
    const path = join(second?.directory ?? "", "machine-id");
    const own = readFileSync(path, "utf8");
    await second?.stop();
    writeFileSync(path, `${await first.machineId()}\n`);
    second?.start();
    const body = await waitFor("an answer", async () => {
      const response = await second?.fetch("/fleet/v1/machines");
      const text = (await response?.text()) ?? "";
      return response?.status === 503 && text.includes("in use") && text;
    });
    expect(JSON.parse(body)).toMatchObject({ error: { code: 503 } });
    expect(body).toContain("fleet server unable to communicate with etcd");
    // fleet stayed in this state permanently; flotillad exits and reports why.
    expect((await second?.process.exited)?.code).toBe(1);
    expect(second?.process.output()).toContain("two machines share an ID");
    writeFileSync(path, own);
    second?.start();
    await second?.ready();
    await fleet.untilMachines(2);
  });

  it("Shutdown: ends with status 0", async () => {
    const [member] = await fleet.machines(1);
    expect(await member.stop()).toEqual({ code: 0, signal: null });
    await fleet.machines(1);
  });

  it("ShutdownVsMonitor: ends with status 0 while it tries to reach the store again", async () => {
    const [member] = await fleet.machines(1);
    const store = fleet.store.members[0]?.process;
    store?.pause();
    try {
      await waitFor("the machine to miss the store", async () => {
        return (await fetch(`${member.apiUrl}/health`)).status === 503;
      });
      expect(await member.stop()).toEqual({ code: 0, signal: null });
    } finally {
      store?.resume();
    }
    await fleet.machines(1);
  });

  it("ReconfigureServer: SIGHUP reads the configuration and keeps the listeners", async () => {
    const [member] = await fleet.machines(1);
    await fleet.ok("start", fleet.unit("hello.service"));
    await fleet.ok("unload", "hello.service");
    const { pid } = member.process;
    member.process.signal("SIGHUP");
    await waitFor("the reload", () => member.process.output().includes("reloading configuration"));
    expect(await fleet.list("list-units", "unit")).toEqual([]);
    expect(member.running && member.process.pid).toBe(pid);
    expect((await member.api.health()).status).toBe("ok");
  });
});
