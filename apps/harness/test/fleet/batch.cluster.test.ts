import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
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
    // Launching it again runs it once more.
    await cluster.other().api.put("once.service", { desired: "inactive" });
    await cluster.other().api.put("once.service", { desired: "launched" });
    await waitFor("its second run", () => lines("once").length === 2);
  });

  it("a batch unit whose machine dies before it is done runs again only with a restart policy", async () => {
    // The first run would last for ever.
    const content = (name: string) =>
      script(
        `echo %m >> ${directory}/${name}; test $(wc -l < ${directory}/${name}) = 2 || exec sleep 1000`,
      );
    await start("twice.service", `${content("twice")}Restart=on-failure\n`);
    const member = await machineOf("twice.service");
    const { target } = await member.api.unit("twice.service");
    const others = (await member.api.machines()).filter(({ id }) => id !== target);
    for (const { id } of others) await member.api.setAvailability(id, { availability: "cordoned" });
    await start("cut.service", content("cut"));
    // This one cannot run elsewhere, so it outlives the daemon.
    const gated = script(
      `echo ran >> ${directory}/kept; until test -e ${directory}/end; do sleep 0.1; done`,
    );
    await start("kept.service", `${gated}[X-Fleet]\nMachineID=${target}\n`);
    await using store = connectStore({ endpoints: [cluster.other(member).clientUrl] });
    for (const name of ["twice", "cut", "kept"]) {
      await waitFor(`the start of ${name} to be recorded`, async () => {
        const stored = await store.get(`/flotilla/desired/${name}.service`);
        return Buffer.from(stored.value).includes("startedAt") && lines(name).length === 1;
      });
    }
    for (const { id } of others) await member.api.setAvailability(id, { availability: "active" });

    await member.kill();
    await finished("twice.service");
    await waitFor("the interrupted one to fail elsewhere", async () => {
      const { states } = await cluster.other(member).api.unit("cut.service");
      return states[0]?.active === "failed";
    });
    await back(member);
    await waitFor("the adopted one to run", async () => {
      const { run } = await member.api.unit("kept.service");
      return run.type === "running";
    });
    writeFileSync(join(directory, "end"), "");
    await finished("kept.service");
    expect(new Set(lines("twice")).size).toBe(2);
    expect(["twice", "cut", "kept"].map((name) => lines(name).length)).toEqual([2, 1, 1]);
  });

  it("a batch unit that has failed does not count as completed while its next run waits", async () => {
    const job = script(`echo ran >> ${directory}/fails; exit 5`);
    const stateOf = async (name: string) =>
      (await cluster.other().api.states()).find((one) => one.name === name);
    await start("fails.service", `[Unit]\nAfter=gate.service\n${job}`);
    await waitFor("its failure", async () => (await stateOf("fails.service"))?.active === "failed");
    const gate = script(`until test -e ${directory}/open; do sleep 0.1; done`);
    await start("gate.service", `${gate}[X-Fleet]\nMachineOf=fails.service\n`);
    await waitFor("the gate", async () => (await stateOf("gate.service"))?.active === "activating");
    await cluster.other().api.put("fails.service", { desired: "loaded" });
    await cluster.other().api.put("fails.service", { desired: "launched" });
    await waitFor("its next run to wait", async () => {
      const state = await stateOf("fails.service");
      return state === undefined || (state.launched && state.active === "inactive");
    });
    expect((await cluster.other().api.unit("fails.service")).finished).toBeUndefined();
    writeFileSync(join(directory, "open"), "");
    await waitFor("its second run", () => lines("fails").length === 2);
  });

  it("a restart of flotillad completes neither a job that waits nor one that could not start", async () => {
    await start("lock.service", script(`until test -e ${directory}/free; do sleep 0.1; done`));
    const member = await machineOf("lock.service");
    const { target } = await member.api.unit("lock.service");
    const record = async (name: string) => {
      await using client = connectStore({ endpoints: [cluster.other(member).clientUrl] });
      const stored = await client.get(`/flotilla/states/${name}.service/${target}`);
      return stored ? JSON.parse(Buffer.from(stored.value).toString()) : {};
    };
    const job = (name: string, needs = "", command = `echo ran >> ${directory}/${name}`) =>
      start(
        `${name}.service`,
        `${script(command)}[Unit]\n${needs}\n[X-Fleet]\nMachineID=${target}\n`,
      );
    await waitFor("the lock", async () => (await record("lock")).active === "activating");
    await job("waits", "After=lock.service");
    await job("bad", "", "exit 1");
    await waitFor("the failure", async () => (await record("bad")).active === "failed");
    await job("never", "Requires=bad.service\nAfter=bad.service");
    await waitFor("the start that waits", async () => (await record("waits")).launched);
    await waitFor("the start that fails", async () => (await record("never")).notStarted);
    member.process.signal("SIGUSR2");
    await member.process.exited;
    await back(member);
    // The new flotillad publishes the states of adopted units before that of a new one.
    await job("later");
    await finished("later.service");
    const [waits, never] = [await record("waits"), await record("never")];
    expect([waits.launched, waits.done, waits.ended]).toEqual([true, undefined, undefined]);
    expect([never.notStarted, never.done]).toEqual(["dependency", undefined]);
    writeFileSync(join(directory, "free"), "");
    await finished("waits.service");
    expect([lines("waits"), lines("never")]).toEqual([["ran"], []]);
  });

  /** A timer's elapse times from the store's history, by the leading engine's clock. */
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
    // The dead machine may have run the job without reporting it.
    expect(runs).toBeLessThanOrEqual(slots.length + 1);
  });

  it("does not count a timer's job as succeeded between two of its attempts", async () => {
    const { api } = cluster.other();
    const failing = script(`echo attempt >> ${directory}/attempts; exit 1`);
    const content = `${failing}Restart=on-failure\n[Unit]\nStartLimitBurst=2\n`;
    await api.put("dump.service", { content, desired: "loaded" });
    await start("dump.timer", "[Timer]\nOnActiveSec=0\nAccuracySec=1ms\n");

    const seen = new Set();
    await waitFor("the cluster's retry", async () => {
      seen.add((await api.unit("dump.service")).run.type);
      return lines("attempts").length > 2 || seen.has("succeeded");
    });
    expect(seen).not.toContain("succeeded");
  });
});
