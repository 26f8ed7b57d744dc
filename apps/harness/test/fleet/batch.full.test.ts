import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectStore } from "@flotilla/kv/client";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { FlotillaCluster, type Member, PATIENCE, waitFor } from "../../src/index.js";

describe("work that is done once in the cluster", () => {
  let directory: string;
  let cluster: FlotillaCluster;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "flotilla-batch-"));
    // Some die here; one that is only stopped for two seconds must not count as dead.
    const flags = [`--machine-ttl=${4 * PATIENCE}`, "--engine-interval=0.2"];
    cluster = await FlotillaCluster.start({ directory, flags });
  });
  afterEach(async () => {
    // A test that failed may have left them dead.
    await Promise.all(cluster.members.filter(({ running }) => !running).map(back));
    await cluster.clean();
  });
  afterAll(async () => {
    await cluster.stopAll();
    rmSync(directory, { recursive: true, force: true });
  });

  const lines = (file: string): string[] => {
    try {
      return readFileSync(join(directory, file), "utf8").split("\n").filter(Boolean);
    } catch {
      return [];
    }
  };
  const script = (text: string): string =>
    `[Service]\nType=oneshot\nExecStart=/bin/sh -c '${text}'\n`;
  const start = (name: string, content: string): Promise<unknown> =>
    cluster.other().api.put(name, { content, desired: "launched" });
  const reason = async (name: string): Promise<string> =>
    (await cluster.other().api.explain(name)).reason;
  const finished = (name: string): Promise<unknown> =>
    waitFor(`${name} to be finished`, async () => (await reason(name)).startsWith("it completed"));
  const machineOf = async (name: string): Promise<Member> => {
    const target = await waitFor(`${name} to have a machine`, async () => {
      return (await cluster.other().api.unit(name)).target;
    });
    return cluster.byMachine(target);
  };
  const back = async (member: Member): Promise<void> => {
    member.start();
    await member.ready();
  };

  it("a batch unit is not run again by its machine that restarts, nor by another when that one dies", async () => {
    await start("once.service", script(`echo ran >> ${directory}/once`));
    await finished("once.service");
    const member = await machineOf("once.service");
    await member.kill();
    await back(member);
    await member.stop();
    await waitFor("the machine to be gone", async () => {
      return (await cluster.other().api.machines()).length === 2;
    });
    await start("after.service", script("true"));
    await finished("after.service");
    const unit = await cluster.other().api.unit("once.service");
    expect(unit).toMatchObject({ desired: "launched", current: "launched" });
    expect(unit.target).toBeUndefined();
    await back(member);
    expect(lines("once")).toHaveLength(1);
    // Asked for anew it runs once more.
    await cluster.other().api.put("once.service", { desired: "inactive" });
    await cluster.other().api.put("once.service", { desired: "launched" });
    await waitFor("its second run", () => lines("once").length === 2);
  });

  it("a batch unit whose machine dies before it is done runs again elsewhere", async () => {
    // The first run would last for ever.
    const content = script(
      `echo %m >> ${directory}/twice; test $(wc -l < ${directory}/twice) = 2 || exec sleep 1000`,
    );
    await start("twice.service", content);
    await waitFor("its first run", () => lines("twice").length === 1);
    const member = await machineOf("twice.service");
    await member.kill();
    await finished("twice.service");
    await back(member);
    expect(new Set(lines("twice")).size).toBe(2);
    expect(lines("twice")).toHaveLength(2);
  });

  /** When a timer elapsed, each time, by the clock of the engine that led; as the store remembers it. */
  const elapsesOf = async (timer: string): Promise<number[]> => {
    await using client = connectStore({ endpoints: cluster.clientUrls });
    const key = `/flotilla/timers/${timer}`;
    const last = (await client.get(key))?.modRevision ?? 0;
    const times = new Set<number>();
    for await (const { revision, events } of client.watch(key, { startRevision: 1 })) {
      for (const { kv } of events)
        times.add(JSON.parse(Buffer.from(kv.value).toString()).elapsedAt);
      if (revision >= last) break;
    }
    return [...times].filter((time) => time > 0);
  };

  it("a timer elapses once for all machines, also when its engine's machine dies", async () => {
    await cluster.other().api.put("tick.service", {
      content: script(`date +%%s >> ${directory}/ticks`),
      desired: "loaded",
    });
    await start("tick.timer", "[Timer]\nOnCalendar=*:*:0/3\n");
    await waitFor("two runs", () => lines("ticks").length >= 2);
    await expect.poll(() => reason("tick.timer")).toMatch(/^it elapses next at 2\d{3}-/);
    await expect
      .poll(() => cluster.other().api.status("tick.timer"))
      .toMatchObject([{ sub: "waiting", statusText: expect.stringContaining("next at") }]);
    const leader = await machineOf("tick.timer");
    await leader.kill();
    const before = lines("ticks").length;
    await waitFor("three more", () => lines("ticks").length >= before + 3, { timeoutMs: 60_000 });
    const runs = lines("ticks").length;
    const slots = (await elapsesOf("tick.timer")).map((time) => Math.floor(time / 3_000));
    expect(new Set(slots).size).toBe(slots.length);
    // The machine that died may have been about to tell of the one that it had.
    expect(runs).toBeLessThanOrEqual(slots.length + 1);
  });

  it("a socket goes to the machine of its service, which starts when somebody comes", async () => {
    const { api } = cluster.other();
    const path = join(directory, "door");
    const accept = `open my $l, "+<&=", 3 or die; accept my $c, $l or die; syswrite $c, "in"`;
    await start("door.socket", `[Socket]\nListenStream=${path}\n`);
    await waitFor("its reason", async () => (await reason("door.socket")).includes("is missing"));
    const content = `[Service]\nExecStart=/usr/bin/perl -e '${accept}'\n`;
    await api.put("door.service", { content, desired: "loaded" });
    await waitFor("it to listen", async () => {
      return (await api.states()).some(({ sub }) => sub === "listening");
    });
    expect((await api.unit("door.socket")).target).toBe((await api.unit("door.service")).target);
    const [said] = await once(connect(path), "data");
    expect(String(said)).toBe("in");
  });

  it("a unit that needs one of another machine starts once that is active", async () => {
    const [here, there] = (await cluster.other().api.machines()).map(({ id }) => id);
    const sleeper = (machine = "", more = ""): string =>
      `${more}[Service]\nExecStart=/bin/sleep 1000\n[X-Fleet]\nMachineID=${machine}\n`;
    const needs = "[Unit]\nRequires=db.service setup.service\n";
    await start("web.service", sleeper(here, needs));
    const { api } = cluster.other();
    await api.put("db.service", { content: sleeper(there), desired: "loaded" });
    // Not waited for once it is done, though it is never active.
    await start("setup.service", `${script("true")}[X-Fleet]\nMachineOf=db.service\n`);
    const waits = "it requires db.service, which must be active on another machine";
    await waitFor("its reason", async () => (await reason("web.service")) === waits);
    expect(await api.status("web.service")).toMatchObject([{ statusText: waits }]);
    await api.put("db.service", { desired: "launched" });
    await waitFor("both to run", async () => {
      const running = (await api.states()).filter(({ active }) => active === "active");
      return running.map(({ name }) => name).join() === "db.service,web.service";
    });
  });

  it("a rebalance moves no more units than asked for, and evens the cluster out", async () => {
    const member = cluster.other();
    const machine = await member.machineId();
    await member.api.setAvailability(machine, { availability: "cordoned" });
    const names = [1, 2, 3, 4, 5, 6].map((i) => `idle-${i}.service`);
    for (const name of names) await start(name, "[Service]\nExecStart=/bin/sleep 1000\n");
    const loads = async (): Promise<string> => {
      const states = await member.api.states();
      const running = states.filter(
        ({ name, active }) => names.includes(name) && active === "active",
      );
      const counts = new Map((await member.api.machines()).map(({ id }) => [id, 0]));
      for (const { machine } of running) counts.set(machine, (counts.get(machine) ?? 0) + 1);
      return [...counts.values()].sort().join(" ");
    };
    await waitFor("all on two machines", async () => (await loads()) === "0 3 3");
    await member.api.setAvailability(machine, { availability: "active" });
    for (const [after, atMost] of [
      ["1 2 3", 1],
      ["2 2 2", 10],
    ] as const) {
      const { moves } = await member.api.rebalance({ atMost });
      expect(moves.map(({ to }) => to)).toEqual([machine]);
      await waitFor(after, async () => (await loads()) === after);
    }
  });

  it("a unit that its machine gives up is tried elsewhere", async () => {
    // It fails on the machine where it came first.
    const first = `${directory}/first`;
    const content = `[Unit]
StartLimitBurst=2
[Service]
Restart=on-failure
RestartSec=10ms
ExecStart=/bin/sh -c 'test -e ${first} || echo %m > ${first}; grep -q %m ${first} && exit 1; exec sleep 1000'
`;
    await start("picky.service", content);
    await waitFor("it to run elsewhere", async () => {
      const states = await cluster.other().api.states();
      const [failed] = lines("first");
      return states.some(({ name, machine, active }) => {
        return name === "picky.service" && machine !== failed && active === "active";
      });
    });
    const [failed] = lines("first");
    const explained = await cluster.other().api.explain("picky.service");
    expect(explained.reason).toBe("it failed on a machine once");
    const verdict = explained.machines.find(({ machine }) => machine === failed);
    expect(verdict?.reasons).toEqual(["failed too often"]);
  });
});
