// The README programs of raft, kv, kv-client and discovery, from their tarballs, under faults.
import { mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { connect, textOf } from "@flotilla/kv/client";
import { freePorts, waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { PackedProject, type Program } from "./packed-project.js";

let project: PackedProject;
beforeAll(async () => {
  project = await PackedProject.create(["raft", "kv", "kv-client", "discovery"]);
});
afterAll(() => project.remove());

/** Saves the README's program that contains `text`, as it is printed. */
async function printed(library: string, text: string): Promise<string> {
  const name = `${library}-${text.replace(/\W/g, "")}`;
  return await project.save(name, await project.readmeProgram(library, text));
}

it.each([
  ["raft", "MemoryNetwork", /^40\n42\n42$/],
  ["kv", "startStore", /^\[ 'ahoy' \]\netcdctl /],
  ["kv-client", "putJson", /^ahoy\nusers\/7 \{ name: 'Ada' \}$/],
  ["discovery", "MemoryStore", /^\[ 'n1 at 127.0.0.1:8080' \].*port: 8080/s],
])("the first program of %s prints what it says", async (library, text, output) => {
  expect((await project.succeed(await printed(library, text))).join("\n")).toMatch(output);
});

it("raft's counter counts each write once, through snapshots, kills and restarts", async () => {
  // Two changes make a wrong snapshot likely: they come often, and read the state after a delay.
  const source = await project.readmeProgram("raft", "createInterface");
  const often = source
    .replace("  stateMachine:", "  snapshotEntries: 10,\n$&")
    .replace("yield ", "await new Promise((resolve) => setTimeout(resolve, 30));\n$&");
  expect(often).toMatch(/snapshotEntries.*setTimeout/s);
  const file = await project.save("counter", often);
  const ports = (await freePorts(3)).join();
  const start = (at: number): Program => project.start(file, `${at + 1}`, ports);
  const sumsOf = ({ lines }: Program): number[] =>
    lines.filter((line) => /^\d+$/.test(line)).map(Number);
  // The event `unreachable` also prints a line.
  const refusalsOf = ({ errors }: Program): string[] =>
    errors.filter((line) => !line.startsWith("there is no leader"));
  const members = [0, 1, 2].map(start);
  const results: number[] = [];
  /** The total of the writes that took effect, or may have. */
  let possible = 0;
  /** Types a number. Resolves with the sum, or with undefined after an error or a kill. */
  async function add(member: Program, amount: number): Promise<number | undefined> {
    const [sums, refusals] = [sumsOf(member).length, refusalsOf(member).length];
    member.type(`${amount}`);
    const answer = () => sumsOf(member)[sums] ?? refusalsOf(member)[refusals];
    await waitFor("an answer", () => answer() ?? !members.includes(member), { intervalMs: 2 });
    if (!`${answer()}`.includes("proposal dropped")) possible += amount;
    return sumsOf(member)[sums];
  }

  let isWriting = true;
  onTestFinished(() => {
    isWriting = false;
  });
  const writers = members.map(async (_, at) => {
    while (isWriting) {
      await waitFor("a sum", async () => {
        const sum = await add(members[at], 1);
        if (sum !== undefined) results.push(sum);
        return sum ?? !isWriting;
      });
    }
  });
  for (const victims of [[0], [1], [2], [0, 1, 2], [0, 1], [0, 1, 2]]) {
    const before = results.length;
    await waitFor("more writes", () => results.length > before + 100);
    await Promise.all(victims.map((at) => members[at].kill()));
    for (const at of victims) members[at] = start(at);
  }
  isWriting = false;
  await Promise.all(writers);

  // The first round flushes writes whose outcome was unknown.
  for (const member of members) await waitFor("a sum", () => add(member, 0));
  const sums = await Promise.all(members.map((member) => waitFor("a sum", () => add(member, 0))));
  expect(sums).toEqual([sums[0], sums[0], sums[0]]);
  expect(new Set(results).size).toBe(results.length);
  expect(sums[0]).toBeGreaterThanOrEqual(Math.max(...results));
  expect(sums[0]).toBeLessThanOrEqual(possible);

  // All members move to new ports.
  await Promise.all(members.map((member) => member.kill()));
  const moved = project.start(file, "1", (await freePorts(3)).join());
  await waitFor("the reason", () =>
    moved.errors.join().includes("these addresses come from the log"),
  );
});

/** Runs the cluster of kv's README, with loopback addresses and directories of its own. */
async function startCluster() {
  const source = await project.readmeProgram("kv", "startMember");
  const ports = await freePorts(6);
  const directory = await mkdtemp(join(project.directory, "store-"));
  const endpoints = ports.slice(0, 3).map((port) => `http://127.0.0.1:${port}`);
  const files = await Promise.all(
    ["a", "b", "c"].map((name, at) => {
      const own = source
        .replace('name: "a"', `name: "${name}"`)
        .replace("/var/lib/store", join(directory, name))
        .replace(/(listen\w+: \["http:\/\/10\.0\.0\.)1/g, `$1${at + 1}`)
        .replace(/10\.0\.0\.(\d):(2379|2380)/g, (_, host, port) => {
          return `127.0.0.1:${ports[Number(host) - 1 + (port === "2380" ? 3 : 0)]}`;
        });
      expect(own).not.toMatch(/10\.0\.0\.|\/var\/lib/);
      return project.save(`member-${name}`, own);
    }),
  );
  const members = files.map((file) => project.start(file));
  const kv = connect({ endpoints });
  onTestFinished(() => kv.close());
  const untilWritable = () => waitFor("a write", () => kv.put("probe", ""));
  await untilWritable();
  async function restart(...victims: number[]): Promise<void> {
    await Promise.all(victims.map((at) => members[at].kill()));
    for (const at of victims) members[at] = project.start(files[at]);
    for (const at of victims) await waitFor("the member", () => kv.status(endpoints[at]));
    await untilWritable();
  }
  return { kv, endpoints, restart };
}

it("kv-client's lock gives each invoice number once, while members are killed", async () => {
  const { kv, endpoints, restart } = await startCluster();
  const file = await printed("kv-client", "acquireLock");
  const invoices: number[] = [];
  let runs = 0;
  let isWriting = true;
  onTestFinished(() => {
    isWriting = false;
  });
  const writers = [1, 2, 3].map(async () => {
    while (isWriting) {
      runs++;
      // A run whose member is killed may fail, but must not print a wrong number.
      const program = project.start(file, ...endpoints);
      await program.ended;
      invoices.push(...program.lines.map((line) => Number(/^invoice (\d+)$/.exec(line)[1])));
    }
  });
  for (const victims of [[0], [1], [0, 1, 2], []]) {
    const before = invoices.length;
    await waitFor("more invoices", () => invoices.length >= before + 2);
    await restart(...victims);
  }
  isWriting = false;
  await Promise.all(writers);
  const last = await kv.get("invoices/last");
  expect(new Set(invoices).size).toBe(invoices.length);
  // Each write raised the number by one.
  expect(Number(textOf(last))).toBe(last.version);
  expect(last.version).toBeGreaterThanOrEqual(Math.max(...invoices));
  expect(last.version).toBeLessThanOrEqual(runs);
});

it("kv-client's election has one writer, and its registration returns", async () => {
  const { kv, endpoints, restart } = await startCluster();
  const election = await printed("kv-client", "campaign");
  const candidates = [1, 2, 3].map(() => project.start(election, ...endpoints));
  const service = project.start(await printed("kv-client", "openSession"), ...endpoints);
  const oldest = { prefix: true, sortTarget: "create", sortOrder: "ascend", limit: 1 } as const;
  const leaderAt = async (revision = 0) =>
    (await kv.range("jobs/leader/", { ...oldest, revision })).kvs[0];
  async function untilBothWork(): Promise<void> {
    const { revision } = await waitFor("a read", () => kv.range("jobs/tick"));
    await waitFor("a tick", async () => (await kv.get("jobs/tick"))?.modRevision > revision);
    await waitFor("the registration", () => kv.get("services/web/1"));
  }

  await untilBothWork();
  await kv.delete("services/web/1");
  await kv.delete((await waitFor("a leader", leaderAt)).key);
  await untilBothWork();
  const pid = Number(textOf(await waitFor("a leader", leaderAt)));
  await candidates.find((candidate) => candidate.pid === pid).kill();
  await restart(0);
  await untilBothWork();
  await restart(0, 1, 2);
  await untilBothWork();
  await service.kill();
  await waitFor("the registration to expire", async () => !(await kv.get("services/web/1")));

  const last = await kv.get("jobs/tick");
  const writers = new Set<string>();
  for await (const { events, revision } of kv.watch("jobs/tick", { startRevision: 1 })) {
    for (const { kv: tick } of events) {
      const [writer] = textOf(tick).split(" ");
      expect(writer).toBe(textOf(await leaderAt(tick.modRevision)));
      writers.add(writer);
    }
    if (revision >= last.modRevision) break;
  }
  expect(writers.size).toBeGreaterThan(1);
});

/** Two lasting services. One has the name and ID of the README's, and the other is below that name. */
const NEIGHBOURS = `
import { once } from "node:events";
import { createServer } from "node:http";
import { register } from "@flotilla/discovery";
import { connect } from "@flotilla/kv-client";

const store = connect({ endpoints: process.argv.slice(2) });
for (const [service, answer] of [["staging.web", "staging"], ["web", "no orders"]]) {
  const server = createServer((_, response) => response.end(answer)).listen(0, "127.0.0.1");
  await once(server, "listening");
  const endpoint = { service, id: "n1", host: "127.0.0.1", port: server.address().port };
  // Callers would prefer staging, if they could see it.
  await (await register(store, { ...endpoint, priority: service === "web" ? 10 : 1 })).ready();
  console.log(endpoint.port);
}`;

it("discovery's call reaches only its service, whose older registration then returns", async () => {
  const { kv, endpoints, restart } = await startCluster();
  const file = await printed("discovery", "createServiceDispatcher");
  const older = project.start(await project.save("neighbours", NEIGHBOURS), ...endpoints);
  const port = await waitFor("both services", () => older.lines[1]);
  const isBack = async () =>
    textOf(await kv.get("/skydns/local/flotilla/web/n1"))?.includes(`"port":${port},`);
  for (const victims of [[], [0], [0, 1, 2]]) {
    await restart(...victims);
    await waitFor("the older registration", isBack);
    expect(await project.succeed(file, ...endpoints)).toEqual(["no orders"]);
    await waitFor("the older registration", isBack);
  }
});
