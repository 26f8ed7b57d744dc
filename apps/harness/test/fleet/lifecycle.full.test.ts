import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { FlotillaCluster, PATIENCE, waitFor } from "../../src/index.js";
import { type Cli, cli } from "../run.js";
import { LONG_LEASES, ONLY_WAITS } from "../support.js";

describe("service lifecycle", () => {
  let directory: string;
  let cluster: FlotillaCluster;
  let flotilla: Cli;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "flotilla-lifecycle-"));
    const flags = [LONG_LEASES, "--engine-interval=0.2"];
    cluster = await FlotillaCluster.start({ directory, flags });
    flotilla = cli(cluster.members.map(({ socket }) => socket));
  });
  afterEach(() => cluster.clean());
  afterAll(async () => {
    await cluster.stopAll();
    rmSync(directory, { recursive: true, force: true });
  });

  it("scale: instances come and go by number", async () => {
    const path = join(directory, "sleep@.service");
    writeFileSync(path, "[Service]\nExecStart=/bin/sleep 1000\n");
    await flotilla("submit", path);
    expect(await flotilla("scale", "sleep@", "3")).toMatchObject({ code: 0, stderr: ONLY_WAITS });
    const names = async (): Promise<string[]> => {
      return (await cluster.other().api.states()).map(({ name }) => name);
    };
    expect(await names()).toEqual([1, 2, 3].map((i) => `sleep@${i}.service`));
    expect(await flotilla("scale", "sleep@", "1")).toMatchObject({
      code: 0,
      stdout: "Destroyed sleep@3.service\nDestroyed sleep@2.service\n",
    });
    expect(await names()).toEqual(["sleep@1.service"]);
    expect((await flotilla("scale", "sleep@1", "2")).code).toBe(2);
  });

  it("scale: sidekicks follow their template, also through a count of 0", async () => {
    const service = "[Service]\nExecStart=/bin/sleep 1000\n";
    const bound = "[Unit]\nBindsTo=web@%i.service\n[X-Fleet]\nMachineOf=web@%i.service\n";
    const [web, side] = ["web@", "side@"].map((name) => join(directory, name));
    writeFileSync(`${web}.service`, service);
    writeFileSync(`${side}.service`, service + bound);
    await flotilla("start", `${web}1.service`, `${side}1.service`);
    for (const count of [2, 0, 1]) {
      expect(await flotilla("scale", web, `${count}`)).toMatchObject({ code: 0 });
      const states = await cluster.other().api.states();
      expect(states.filter(({ name }) => name.startsWith("side@"))).toHaveLength(count);
    }
  });

  it("a canary waits until it is promoted; a rollback gives the old file back", async () => {
    const path = join(directory, "idle@.service");
    writeFileSync(path, "[Service]\nExecStart=/bin/sleep 1000\n");
    const instances = [1, 2, 3].map((i) => join(directory, `idle@${i}.service`));
    // The cluster never has the template itself.
    expect((await flotilla("start", ...instances)).code).toBe(0);
    const updated = async (): Promise<number> => {
      const names = [1, 2, 3].map((i) => `idle@${i}.service`);
      const units = await Promise.all(names.map((name) => cluster.other().api.unit(name)));
      return units.filter(({ content }) => content.includes("2000")).length;
    };
    writeFileSync(path, "[Service]\nExecStart=/bin/sleep 2000\n");
    const canary = await flotilla("deploy", "--canary=1", "--healthy=100ms", path);
    expect(canary).toMatchObject({ code: 0, stderr: ONLY_WAITS });
    expect(canary.stdout).toContain("Rollout of idle@.service is paused");
    expect(await updated()).toBe(1);
    expect(await flotilla("promote", "idle@")).toMatchObject({ code: 0, stderr: ONLY_WAITS });
    expect(await updated()).toBe(3);
    expect(await flotilla("rollback", "idle@")).toMatchObject({ code: 0, stderr: ONLY_WAITS });
    expect(await updated()).toBe(0);
    expect((await flotilla("history", "idle@")).stdout).toMatch(/^1\s.*done\n2\s.*reverted$/m);
    expect((await flotilla("rollback", "--to=9", "idle@")).stderr).toContain("revisions are 1, 2");
    expect((await flotilla("rollback", "--to=2", "--no-block", "idle@")).code).toBe(0);
    await waitFor("revision 2 on an instance", async () => (await updated()) > 0);
    expect((await flotilla("rollback", "idle@")).code).toBe(0);
    expect(await updated()).toBe(0);
  });

  it("a global unit is updated machine by machine, and a broken version reaches only one", async () => {
    const path = join(directory, "everywhere.service");
    const write = (command: string): void =>
      writeFileSync(path, `[Service]\nExecStart=${command}\n[X-Fleet]\nGlobal=yes\n`);
    const pids = async (): Promise<Map<string, number>> => {
      const { states } = await cluster.other().api.unit("everywhere.service");
      const up = states.filter(({ active }) => active === "active");
      return new Map(up.map(({ machine, mainPid }) => [machine, mainPid]));
    };
    write("/bin/sleep 1000");
    expect((await flotilla("start", path)).code).toBe(0);
    await waitFor("it on all machines", async () => (await pids()).size === 3);
    write("/bin/sleep 2000");
    const good = await flotilla("deploy", "--healthy=100ms", path);
    expect(good).toMatchObject({ code: 0, stderr: ONLY_WAITS });
    expect(good.stdout).toContain("everywhere.service: 3 of 3 updated");
    const before = await pids();
    write("/bin/false");
    // A busy machine may be slow to notice the exit. The unit must not count as healthy before
    // then.
    const broken = await flotilla("deploy", `--healthy=${3 * PATIENCE}s`, path);
    expect(broken.code).toBe(1);
    expect(broken.stderr).toMatch(/was not deployed: everywhere\.service on \w+ failed/);
    await waitFor("it on all machines again", async () => (await pids()).size === 3);
    const after = await pids();
    expect([...before].filter(([machine, pid]) => after.get(machine) !== pid)).toHaveLength(1);
  });

  it("updates a cluster timer", async () => {
    const timer = join(directory, "tick.timer");
    const service = join(directory, "tick.service");
    writeFileSync(service, "[Service]\nType=oneshot\nExecStart=/bin/true\n");
    writeFileSync(timer, "[Timer]\nOnCalendar=2100-01-01\n");
    expect((await flotilla("load", service)).code).toBe(0);
    expect((await flotilla("start", timer)).code).toBe(0);
    writeFileSync(timer, "[Timer]\nOnCalendar=2101-01-01\n");
    expect(await flotilla("deploy", "--healthy=100ms", timer)).toMatchObject({
      code: 0,
      stderr: ONLY_WAITS,
    });
  });

  it("cordon: a machine keeps its units and takes no more", async () => {
    const member = cluster.other();
    const machine = await member.machineId();
    const sleeper = (name: string, more = ""): string => {
      const path = join(directory, `${name}.service`);
      writeFileSync(path, `[Service]\nExecStart=/bin/sleep 1000\n${more}`);
      return path;
    };
    const stays = sleeper("stays", `[X-Fleet]\nMachineID=${machine}\n`);
    expect((await flotilla("start", stays)).code).toBe(0);
    expect((await flotilla("cordon", member.name)).code).toBe(0);
    const more = [1, 2, 3].map((i) => sleeper(`more-${i}`));
    expect((await flotilla("start", ...more)).code).toBe(0);
    const states = await member.api.states();
    const here = states.filter((state) => state.machine === machine);
    expect(states).toHaveLength(4);
    expect(here.map(({ name }) => name)).toEqual(["stays.service"]);
    expect((await flotilla("uncordon", member.name)).code).toBe(0);
  });

  it("drain: a machine gives its units away and takes none until it is uncordoned", async () => {
    const paths = [1, 2, 3, 4, 5, 6].map((i) => join(directory, `unit-${i}.service`));
    for (const path of paths) writeFileSync(path, "[Service]\nExecStart=/bin/sleep 1000\n");
    await flotilla("start", ...paths);
    const member = cluster.other();
    const machine = await member.machineId();
    const batch = join(directory, "batch.service");
    writeFileSync(
      batch,
      `[Service]\nType=oneshot\nExecStart=/bin/true\n[X-Fleet]\nMachineID=${machine}\n`,
    );
    await flotilla("start", batch);
    await waitFor("its work to be done", async () => {
      return (await member.api.unit("batch.service")).finished;
    });
    const here = async (): Promise<number> => {
      const states = await member.api.states();
      expect(states.length).toBeGreaterThanOrEqual(4);
      return states.filter(({ name, machine: on }) => on === machine && name !== "batch.service")
        .length;
    };
    expect(await here()).toBe(2);
    expect(await flotilla("drain", machine.slice(0, 8))).toMatchObject({ code: 0 });
    expect(await here()).toBe(0);
    const listed = await flotilla("list-machines", "--no-legend", "--fields=availability");
    expect(listed.stdout.split("\n").sort()).toEqual(["", "active", "active", "draining"]);
    const seventh = join(directory, "unit-7.service");
    writeFileSync(seventh, "[Service]\nExecStart=/bin/sleep 1000\n");
    await flotilla("start", seventh);
    expect(await here()).toBe(0);
    expect((await flotilla("uncordon", member.name)).code).toBe(0);
    writeFileSync(
      seventh,
      `[Service]\nExecStart=/bin/sleep 1000\n[X-Fleet]\nMachineID=${machine}\n`,
    );
    expect(await flotilla("start", "--replace", seventh)).toMatchObject({ code: 0 });
    expect(await here()).toBe(1);
  });
});
