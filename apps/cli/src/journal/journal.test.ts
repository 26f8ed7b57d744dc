import {
  ClientError,
  type ClusterEvent,
  type JournalLine,
  type JournalQuery,
} from "@flotilla/client";
import { expect, it } from "vitest";
import { contextOf } from "../../test/context.js";
import type { Format } from "../output/format-option.js";
import { journal } from "./journal.js";
import { journalText } from "./line-text.js";

const LINE = { machine: "113f16a7cafe", cursor: 1, source: "stdout", priority: 6 } as const;

function lineOf(unit: string, timestamp: number): JournalLine {
  return { ...LINE, timestamp, unit, identifier: "sh", pid: 7, message: `at ${timestamp}` };
}

const LINES: Readonly<Record<string, readonly number[]>> = {
  "web@1.service": [1, 4],
  "web@2.service": [2, 3],
};

const MACHINES = [{ id: LINE.machine, name: "n1" }];

/** A cluster with these instances. Each journal ends after its last line. */
const api = {
  machines: async () => MACHINES,
  downMachines: async () => [],
  units: async () => ["web@.service", ...Object.keys(LINES)].map((name) => ({ name })),
  async *journalBatches(unit: string): AsyncGenerator<JournalLine[]> {
    for (const timestamp of LINES[unit] ?? []) yield [lineOf(unit, timestamp)];
  },
  async *events(): AsyncGenerator<ClusterEvent> {
    yield { type: "ready", revision: 1 };
    await new Promise(() => undefined);
  },
};

const OPTIONS = { follow: false, output: "short" } as const;

async function shown(
  args: readonly string[],
  { follow = false, format = "table" as Format } = {},
): Promise<string[]> {
  const { context, printed } = contextOf(api, format);
  await journal(context, args, { ...OPTIONS, follow });
  return printed.flatMap((text) => text.split("\n")).map((line) => line.replace(/^.* n1 /, ""));
}

it("shows one unit's lines as journalctl does", async () => {
  expect(await shown(["web@1"])).toEqual(["sh[7]: at 1", "sh[7]: at 4"]);
});

const ALL = ["web@1", "web@2", "web@2", "web@1"].map((unit, i) => {
  return `${unit}.service sh[7]: at ${i + 1}`;
});

it.each(["web@", "web@*", "web@[12].service", "*"])(
  "puts the lines of %s together",
  async (arg) => {
    expect(await shown([arg, "web@2"])).toEqual(ALL);
  },
);

it("merges lines when following, until all named units are destroyed", async () => {
  expect(await shown(["web@1", "web@2"], { follow: true })).toEqual(ALL);
});

it("prints one JSON line or YAML document per entry", async () => {
  const [first = ""] = await shown(["web@"], { format: "json" });
  expect(JSON.parse(first)).toEqual(lineOf("web@1.service", 1));
  expect((await shown(["web@"], { format: "yaml" })).join("\n")).toMatch(
    /^---\nmachine: 113f16a7cafe\n/,
  );
});

it("follows instances that come later, and one as soon as it has a machine", async () => {
  const asked: [string, JournalQuery][] = [];
  const stop = new Error("seen enough");
  const waits = "web@2.service";
  const { context, printed } = contextOf({
    ...api,
    async *journalBatches(unit: string, query: JournalQuery): AsyncGenerator<JournalLine[]> {
      const isFirst = !asked.some(([name]) => name === unit);
      asked.push([unit, query]);
      if (unit === waits && isFirst) throw new ClientError("not-found", `${unit} has no machine`);
      yield [lineOf(unit, 50_000 + asked.length)];
      await new Promise(() => undefined);
    },
    async *events(): AsyncGenerator<ClusterEvent> {
      yield { type: "ready", revision: 1 };
      const state = { load: "loaded", active: "active", sub: "running", machine: "113f16a7cafe" };
      for (const unit of ["db.service", "web@1.service", waits, "web@3.service", "web@3.service"]) {
        await new Promise((resolve) => setTimeout(resolve, 10));
        yield { type: "unit-state", revision: 2, time: 60_000, unit, ...state };
      }
      await new Promise((resolve) => setTimeout(resolve, 500));
      throw stop;
    },
  });
  await expect(journal(context, ["web@"], { ...OPTIONS, follow: true })).rejects.toBe(stop);
  expect(asked).toEqual([
    ["web@1.service", { lines: 10, follow: true }],
    [waits, { lines: 10, follow: true }],
    [waits, { since: 55_000, follow: true }],
    ["web@3.service", { since: 55_000, follow: true }],
  ]);
  const lines = printed.flatMap((text) => text.split("\n"));
  expect(lines.map((line) => line.replace(/^.* n1 | sh.*$/g, ""))).toEqual([
    `WARNING: ${waits} has no machine`,
    ...["web@1.service", waits, "web@3.service"],
  ]);
});

it("keeps existing streams and picks up new units when the event stream reconnects", async () => {
  const asked: [string, JournalQuery][] = [];
  const stop = new Error("seen enough");
  const names = ["web@1.service"];
  let opened = 0;
  const { context } = contextOf({
    ...api,
    units: async () => names.map((name) => ({ name })),
    async *journalBatches(unit: string, query: JournalQuery): AsyncGenerator<JournalLine[]> {
      asked.push([unit, query]);
      yield [lineOf(unit, 50_000)];
      await new Promise(() => undefined);
    },
    async *events(): AsyncGenerator<ClusterEvent> {
      yield { type: "ready", revision: 1 };
      if (opened++ > 0) throw stop;
      yield { type: "ready", revision: 2 };
      names.push("web@2.service");
      throw new ClientError("compacted", "forgotten", { status: 410 });
    },
  });
  await expect(journal(context, ["web@"], { ...OPTIONS, follow: true })).rejects.toBe(stop);
  expect(asked).toEqual([
    ["web@1.service", { lines: 10, follow: true }],
    ["web@2.service", { since: expect.closeTo(Date.now() - 5_000, -4), follow: true }],
  ]);
});

it("applies backpressure to units that log faster than the output drains", async () => {
  let written = 0;
  const { context } = contextOf({
    ...api,
    async *journalBatches(unit: string): AsyncGenerator<JournalLine[]> {
      for (let cursor = 1; cursor <= 50_000; cursor++) {
        written++;
        yield [{ ...lineOf(unit, 0), cursor }];
      }
    },
  });
  const stop = new Error("seen enough");
  context.output.nextAll = () => Promise.reject(stop);
  await expect(journal(context, ["a", "b"], { ...OPTIONS, follow: true })).rejects.toBe(stop);
  expect(written).toBeLessThan(11_000);
});

it("--since returns all later lines unless a count is given", async () => {
  const asked: JournalQuery[] = [];
  const { context } = contextOf({
    ...api,
    async *journalBatches(_: string, query: JournalQuery): AsyncGenerator<JournalLine[]> {
      asked.push(query);
      yield [lineOf("web@1.service", 1)];
    },
  });
  const ask = (options: object) => journal(context, ["web@1"], { ...OPTIONS, ...options });
  await ask({ since: "@1700000000" });
  await ask({ since: "1h", tail: "5" });
  const anHourAgo = expect.closeTo(Date.now() - 3_600_000, -4);
  expect(asked).toEqual([
    { follow: false, since: 1_700_000_000_000 },
    { follow: false, since: anHourAgo, lines: 5 },
  ]);
  await expect(ask({ since: "whenever" })).rejects.toThrow(
    '--since: "whenever" is not a time span',
  );
});

it("fails if no unit matches", async () => {
  await expect(shown(["db@"])).rejects.toThrow("no unit matches db@");
});

it("writes lines as journalctl does", () => {
  const timestamp = Date.UTC(2026, 10, 24, 11, 8, 9, 45);
  const line = { ...lineOf("a.service", timestamp), message: "hi" };
  const rest = "n1 sh[7]: hi";
  const host = { host: "n1" };
  expect(journalText(line, "short-unix", host)).toBe(`1795518489.045000 ${rest}`);
  expect(journalText(line, "short-precise", host)).toMatch(/^Nov 2\d \d\d:\d\d:09\.045000 n1 sh/);
  expect(journalText(line, "short-iso", host)).toBe(`2026-11-24T11:08:09.045Z ${rest}`);
  expect(journalText(line, "json-pretty", host).split("\n")).toContain('\t"message": "hi"');
  expect(journalText(line, "verbose", host).split("\n")).toEqual([
    "Tue 2026-11-24 11:08:09.045000 UTC [i=1]",
    ...["    _MACHINE_ID=113f16a7cafe", "    _SYSTEMD_UNIT=a.service", "    _TRANSPORT=stdout"],
    ...["    SYSLOG_IDENTIFIER=sh", "    _PID=7", "    PRIORITY=6", "    MESSAGE=hi"],
  ]);
});
