import { cpSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { freePorts, waitFor } from "../../src/index.js";
import { doctorNames } from "../operations/support.js";
import { untilFinished } from "../support.js";
import { GLOBAL_UNIT, type Machine, Site } from "./machines.js";

// These take minutes: npm run membership -w @flotilla/harness

const HEALTHY = ["voter up", "voter up", "voter up", "worker up"];

/** Three managers and a worker, which run one global unit. */
async function startCluster() {
  const site = untilFinished(new Site());
  const all: Machine[] = [];
  for (const name of ["n1", "n2", "n3", "n4"]) all.push(await site.local(name, "--machine-ttl=10"));
  const token = await all[0].init();
  await Promise.all([all[1].join(token), all[2].join(token)]);
  await all[3].join(token);
  await all[0].sees(...HEALTHY);
  await all[0].api.put("all.service", { content: GLOBAL_UNIT, desired: "launched" });
  return { site, all, token };
}

async function backUp(machine: Machine) {
  const [backup, key] = [join(machine.home, "backup.db"), join(machine.home, "cluster.key")];
  await waitFor("the encrypted CA", async () => {
    await machine.ok("kv", "save", backup);
    return readFileSync(backup).includes("pki/authority");
  });
  writeFileSync(key, await machine.ok("secret", "key", "export"));
  return { backup, key };
}

it("restores a backup in place, and readmits a machine that is newer than it", async () => {
  const { site, all, token } = await startCluster();
  const [n1, n2, n3] = all;
  const { backup } = await backUp(n3);
  await n1.api.put("later.service", { content: GLOBAL_UNIT, desired: "inactive" });
  const n5 = await site.local("n5");
  await n5.join(token);
  await site.stopAll();

  for (const { data } of [n1, n2, n3]) renameSync(join(data, "store"), join(data, "store.old"));
  expect(await n2.flotillad(`--data-dir=${n2.data}`, "--restore", backup)).toMatchObject({
    code: 0,
  });
  for (const machine of [...all, n5]) machine.start();
  await n1.sees(...HEALTHY);
  const unitNames = async () => (await n3.api.units()).map(({ name }) => name);
  await expect.poll(unitNames).toEqual(["all.service"]);

  expect(await n5.daemon!.exited).toMatchObject({ code: 1 });
  expect(n5.daemon!.output()).toContain("flotillad join TOKEN");
  await n5.join(token);
  await n1.pidsOf("all.service", 5);
});

it("restores a backup on a new machine after all managers are lost", async () => {
  const { site, all } = await startCluster();
  const [n1, , , n4] = all;
  const { backup, key } = await backUp(n1);
  await site.stopAll();

  const fresh = await site.local("n1");
  const token = await fresh.init("--restore", backup, "--cluster-key", key);
  const again = (file) => fresh.setUp("init", "--restore", file, "--cluster-key", key);
  expect(await again(backup)).toMatchObject({ code: 0 });
  expect(await again(`${backup}.older`)).toMatchObject({ code: 2 });
  expect(readFileSync(fresh.tls.caFile)).toEqual(readFileSync(n4.tls.caFile));
  expect((await doctorNames(fresh.api, "machine-down", "n2")).what).toContain(
    "not a member of the store",
  );
  await doctorNames(fresh.api, "machine-down", "n4");
  await fresh.ok("machine", "remove", "n2", "n3");
  await n4.join(token);
  await fresh.sees("voter up", "worker up");
  await fresh.pidsOf("all.service", 2);
  expect(await fresh.api.downMachines()).toEqual([]);
});

it("continues with one manager after the quorum is lost", async () => {
  const { all } = await startCluster();
  const [n1, n2, n3, n4] = all;
  await n3.pidsOf("all.service", 4);
  await Promise.all([n1.stop(), n2.stop(), n3.stop()]);
  n3.start("--force-new-cluster");
  await n3.sees("voter up", "worker up", "manager down", "manager down");
  await doctorNames(n3.api, "machine-down", "n1");
  // A lost manager that returns alone drops its old store and catches up.
  n1.start();
  await n3.sees("voter up", "learner up", "worker up", "manager down");
  await n4.pidsOf("all.service", 3);
});

/** A voter and a learner. The voter was given up, although it has a quorum by itself. */
async function continueWithLearner() {
  const site = untilFinished(new Site());
  const [voter, survivor] = [await site.local("n1"), await site.local("n2")];
  await survivor.join(await voter.init());
  await survivor.sees("voter up", "learner up");
  await survivor.stop();
  await voter.stop();
  survivor.start("--force-new-cluster");
  await survivor.sees("voter up", "manager down");
  await survivor.api.put("later.service", { content: GLOBAL_UNIT, desired: "inactive" });
  return { voter, survivor };
}

it("makes a lost voter follow the survivor, even if it starts first", async () => {
  const { voter, survivor } = await continueWithLearner();
  await survivor.stop();
  voter.start();
  await voter.sees("voter up", "learner down");
  survivor.start();
  await voter.sees("voter up", "learner up");
  expect(await voter.api.units()).toMatchObject([{ name: "later.service" }]);
  expect(existsSync(join(voter.data, "store.discarded"))).toBe(true);
});

it("locks out a lost voter that was removed", async () => {
  const { voter, survivor } = await continueWithLearner();
  await survivor.ok("machine", "remove", "n1");
  const daemon = voter.start();
  await waitFor("the lost voter to exit", () => !daemon.running);
  expect(await daemon.exited).toMatchObject({ code: 78 });
});

it("follows what was decided while a machine was down", async () => {
  const { all } = await startCluster();
  const [n1, n2, n3, n4] = all;
  await n4.stop();
  await n1.ok("machine", "promote", "n4");
  n4.start();
  await n1.sees("voter up", "voter up", "voter up", "voter up");
  await n2.stop();
  await n1.ok("machine", "demote", "n2");
  n2.start();
  await n1.sees(...HEALTHY);

  await n3.stop();
  rmSync(join(n3.data, "store"), { recursive: true });
  n3.start();
  await n3.sees(...HEALTHY);

  await Promise.all([n2.stop(), n3.stop()]);
  await n1.ok("machine", "remove", "n2", "n3");
  const exits = await Promise.all([n2.start().exited, n3.start().exited]);
  expect(exits).toMatchObject([{ code: 78 }, { code: 78 }]);
  await n1.sees("voter up", "learner up");
});

it("reconnects a worker whose only known store member fails", async () => {
  const site = untilFinished(new Site());
  const all: Machine[] = [];
  for (const name of ["n1", "n2", "n3", "n4"]) all.push(await site.local(name, "--machine-ttl=5"));
  const [n1, n2, n3, n4] = all;
  const token = await n1.init();
  await Promise.all([n2.setUp("join", token), n3.setUp("join", token)]);
  await n4.join((await n1.api.membership.createJoinToken({ role: "worker" })).token);
  await waitFor("one endpoint", async () => (await n4.api.cluster()).store.endpoints.length === 1);
  n4.daemon!.pause();
  n2.start();
  n3.start();
  await n2.sees("voter up", "voter up", "voter up", "worker down");
  await n1.daemon!.kill();
  n4.daemon!.resume();
  await n4.printed(/managers changed/);
  await n2.sees("voter down", "voter up", "voter up", "worker up");
});

/** Repeats a machine's set-up command with a new address. */
function move(machine: Machine, ...command: string[]) {
  const { data, home } = machine;
  const flags = [`--data-dir=${data}`, `--system-root=${home}/root`, "--public-ip=127.0.0.2"];
  return machine.flotillad(...command, ...flags);
}

it("moves a worker, a manager and a demoted manager to other addresses", async () => {
  const { all, token } = await startCluster();
  const [n1, n2, n3, n4] = all;
  const stop = async (machine: Machine) => {
    await machine.stop();
    await waitFor(`${machine.name} to be gone`, async () => {
      return !(await n1.api.machines()).some(({ id }) => id === machine.id);
    });
  };
  for (const machine of [n3, n4]) {
    await stop(machine);
    expect(await move(machine, "join", token)).toMatchObject({ code: 0 });
    machine.start();
    expect(machine.certificate.checkIP("127.0.0.2")).toBeDefined();
  }
  await n1.sees(...HEALTHY);
  await waitFor("all to answer", async () => (await n1.api.reports()).reports.length === 4);

  // This write needs the vote of the manager that has moved.
  await stop(n2);
  await n1.ok("machine", "demote", "n2");
  expect(await move(n2, "join", token)).toMatchObject({ code: 0 });
  n2.start();
  await n1.sees("voter up", "learner up", "worker up", "worker up");
});

it("moves the only voter to another address, and its learner follows", async () => {
  const site = untilFinished(new Site());
  const [n1, n2] = [await site.local("n1"), await site.local("n2")];
  await n2.join(await n1.init());
  await n1.sees("voter up", "learner up");
  await n1.api.put("all.service", { content: GLOBAL_UNIT, desired: "launched" });
  await n2.stop();
  await n1.stop();

  const moved = await move(n1, "init");
  expect(moved).toMatchObject({ code: 0 });
  n1.start();
  await n1.pidsOf("all.service", 1);
  await n1.sees("voter up", "manager down");
  expect(await n1.ok("machine", "ls")).toMatch(/n1\s.*127\.0\.0\.2/);
  await n2.join(/^flotillad join (\S+)$/m.exec(moved.stdout)![1]);
  await n1.sees("voter up", "learner up");
  await n1.pidsOf("all.service", 2);
});

it("lets a running worker follow the only voter to another address", async () => {
  const site = untilFinished(new Site());
  const [voter, worker] = [await site.local("n1"), await site.local("n2", "--machine-ttl=5")];
  await voter.init();
  await worker.join(/flj1_\S+/.exec(await voter.ok("machine", "token"))![0]);
  await voter.stop();
  const [api, client] = await freePorts(2);
  voter.flags.push(`--listen-api=127.0.0.1:${api}`, `--listen-client=127.0.0.1:${client}`);
  const token = await voter.init();
  expect(await worker.setUp("join", token)).toMatchObject({ code: 0 });
  await worker.sees("voter up", "worker up");
});

it("runs nothing on a copy of the only manager while the original answers", async () => {
  const site = untilFinished(new Site());
  const [original, copy] = [await site.local("n1"), await site.local("copy")];
  await original.init();
  await original.api.put("all.service", { content: GLOBAL_UNIT, desired: "launched" });
  await original.pidsOf("all.service", 1);
  await original.stop();
  cpSync(original.data, copy.data, { recursive: true });

  // With the original off, the copy is a machine that has another address.
  const listeners = copy.flags.filter((flag) => flag.startsWith("--listen"));
  const flags = listeners.map((flag) => flag.replace("127.0.0.1", "127.0.0.2"));
  expect(await move(copy, "init", ...flags)).toMatchObject({ code: 0 });
  copy.start();
  const pid = await waitFor("the copy's own process", async () => {
    const [one] = Object.values(await copy.pidsOf("all.service", 1));
    return existsSync(`/proc/${one}`) && one;
  });

  original.start();
  await copy.printed(/is in use by n1/);
  expect(existsSync(`/proc/${pid}`)).toBe(false);
  const again = await copy.flotillad(`--data-dir=${copy.data}`);
  expect(again.stderr).toMatch(/is in use by n1.*\n.*stop and disable flotillad there/);

  await original.stop();
  copy.start();
  await copy.pidsOf("all.service", 1);
});

it("names the command for a machine that has lost its address", async () => {
  const n1 = await untilFinished(new Site()).local("n1");
  await n1.init();
  await n1.stop();
  // Binding an address of TEST-NET-1 fails without sending anything.
  const started = await n1.flotillad(`--data-dir=${n1.data}`, "--listen-api=192.0.2.1:49153");
  expect(started.stderr).toMatch(/does not have the address .*\n.*flotillad init --public-ip NEW/);
});

it("completes init and join after they were killed at any point", async () => {
  const site = untilFinished(new Site());
  const [n1, n2, n3] = [await site.local("n1"), await site.local("n2"), await site.local("n3")];
  const interrupt = async (machine: Machine, ...args: string[]) => {
    for (let ms = 200; ; ms *= 1.15) {
      const attempt = machine.launch(...args);
      await sleep(ms);
      expect(attempt.running, attempt.output()).toBe(true);
      if (attempt.output().includes(" of cluster ")) return;
      await attempt.kill();
    }
  };
  await interrupt(n1, "init");
  const [, token] = await n1.printed(/^flotillad join (\S+)$/m);
  await Promise.all([interrupt(n2, "join", token), interrupt(n3, "join", token)]);
  await n1.sees("voter up", "voter up", "voter up");
});
