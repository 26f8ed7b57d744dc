import { appendFileSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { HistoryFiles } from "./files.js";
import { stepsOf } from "./routes.js";
import { MACHINE, RETENTION_MS } from "./sample.js";
import { mergeParts, readSeries } from "./series.js";
import { UnitMeter } from "./unit-meter.js";

const MINUTE = 60_000;
const T0 = 30_000_000 * MINUTE;

function temporary() {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-history-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

const sample = (unit, values, created = 20) => {
  const [, project, service] = /^(\w+)-(\w+)@/.exec(unit) ?? [];
  return { subject: { unit, created, ...(project && { project, service }) }, values };
};
const cpu = (value) => [value, 1, null, 0, 0];
const read = (files, more = {}) =>
  readSeries(
    files,
    { since: T0, stepMs: MINUTE, steps: 4, totals: false, units: true, ...more },
    "m",
  );

describe("the files", () => {
  it("survive a restart and a torn line", async () => {
    const directory = temporary();
    await new HistoryFiles(directory).append(T0, [sample("a.service", cpu(1))]);
    appendFileSync(join(directory, `${T0}.jsonl`), `null\n[1,7,8]\n[${T0 + MINUTE},{},[0,9`);
    const files = new HistoryFiles(directory);
    await files.append(T0 + 2 * MINUTE, [sample("b.service", cpu(2)), sample("a.service", cpu(3))]);
    expect((await read(files)).series).toMatchObject([
      { name: "a.service", cpu: [1, null, 3, null] },
      { name: "b.service", cpu: [null, null, 2, null] },
    ]);
  });

  it("continue after a failed write, and after the clock was set back", async () => {
    const directory = join(temporary(), "history");
    const files = new HistoryFiles(directory);
    await files.append(T0, [sample("a.service", cpu(1))]);
    rmSync(directory, { recursive: true });
    await expect(files.append(T0 + MINUTE, [sample("a.service", cpu(2))])).rejects.toThrow();
    await files.append(T0 + 3 * MINUTE, [sample("a.service", cpu(4))]);
    await files.append(T0 + 2 * MINUTE, [sample("a.service", cpu(3))]);
    expect((await read(files)).series[0].cpu).toEqual([null, null, 3, 4]);
  });

  it("keep 7 days, and no more", async () => {
    const files = new HistoryFiles(temporary());
    for (let hour = 0; hour <= 8 * 24; hour += 2) {
      await files.append(T0 + hour * 60 * MINUTE, [sample("a.service", cpu(hour))]);
    }
    const days = { stepMs: RETENTION_MS / 14, steps: 3 };
    expect((await read(files, days)).series[0].cpu).toEqual([null, null, 29]);
  });

  it("stay within their size, at the cost of the oldest samples", async () => {
    const directory = temporary();
    const files = new HistoryFiles(directory, 800_000);
    for (let i = 0; i < 40; i++) {
      const names = Array.from({ length: 100 }, (_, n) => `${"x".repeat(400)}-${i}-${n}.service`);
      await files.append(
        T0 + i * MINUTE,
        names.map((name) => sample(name, cpu(1))),
      );
    }
    const sizes = readdirSync(directory).map((name) => statSync(join(directory, name)).size);
    expect(sizes.reduce((a, b) => a + b)).toBeLessThan(850_000);
    expect((await read(files)).series).toEqual([]);
    const newest = await read(files, { since: T0 + 38 * MINUTE });
    expect([newest.series.length, newest.truncated]).toEqual([100, true]);
  });
});

describe("series", () => {
  it("have the mean of CPU, the peak of memory and disk, and the sum of counts", async () => {
    const files = new HistoryFiles(temporary());
    const own = { subject: MACHINE, values: [900, 8, 9, 3, 0] };
    const replicas = (...all) =>
      all.map((values, i) => sample(`shop-web@${i + 1}.service`, values));
    await files.append(T0, [own, ...replicas([100, 5, 7, 1, 1], [200, 1, null, 0, 1])]);
    await files.append(T0 + MINUTE, replicas([100, 1, 8, 2, 0], [null, 4, null, 0, 0]));
    const step = { stepMs: 2 * MINUTE, steps: 1 };
    const part = await read(files, step);
    const name = { type: "service", name: "web", project: "shop" };
    expect(part.series).toEqual([
      { ...name, cpu: [200], memory: [6 * 1024], disk: [8 * 1024], restarts: [3], updates: [2] },
    ]);
    expect(mergeParts([part, part]).series).toMatchObject([{ cpu: [400], restarts: [6] }]);
    const names = async (more) => (await read(files, more)).series.map(({ name }) => name);
    expect(await names({ service: "web" })).toEqual(["shop-web@1.service", "shop-web@2.service"]);
    expect(await names({ unit: "shop-web@2.service" })).toEqual(["shop-web@2.service"]);
    expect(await names({ totals: true, units: false })).toEqual(["m"]);
  });

  it("of a project have nothing of its namesakes or neighbours, whatever the clocks say", async () => {
    const files = new HistoryFiles(temporary());
    await files.append(T0, [
      sample("shop-old@1.service", cpu(1), 5),
      sample("shop-web@1.service", cpu(1), 5),
      sample("shop-web@1.service", cpu(10), 20),
      sample("shop-removed@1.service", cpu(20), 21),
      sample("shop-adopted@1.service", cpu(30), 9),
      sample("shop-plain.service", cpu(1), 6),
      sample("shop-plain.service", cpu(40), 22),
      sample("blog-web@1.service", cpu(1), 23),
      { subject: { unit: "shop-a-x@1.service", created: 24, project: "shop-a" }, values: cpu(1) },
      { subject: { unit: "other.service", created: 25, project: "shop" }, values: cpu(1) },
    ]);
    const units = Object.entries({ "shop-adopted@1.service": 9, "shop-plain.service": 22 });
    const project = { name: "shop", created: 10, createdAt: T0 + MINUTE, units };
    const { series } = await read(files, { project });
    expect(Object.fromEntries(series.map(({ name, cpu }) => [name, cpu[0]]))).toEqual({
      web: 10,
      removed: 20,
      adopted: 30,
      "shop-plain.service": 40,
    });
    const afterRewind = { ...project, created: 1, createdAt: T0 + 60 * MINUTE };
    expect((await read(files, { project: afterRewind })).series).toEqual([]);
  });

  it("have at most 361 steps, each a multiple of the interval, within the last 7 days", () => {
    const now = T0 + 12_345;
    expect(stepsOf({}, MINUTE, now)).toMatchObject({ stepMs: 4 * MINUTE, steps: 361 });
    expect(stepsOf({ since: now - 60 * MINUTE }, MINUTE, now)).toMatchObject({ stepMs: MINUTE });
    const { since, stepMs, steps } = stepsOf({ since: 0, until: 2 * now }, MINUTE, now);
    expect([stepMs, steps]).toEqual([28 * MINUTE, 361]);
    expect(since).toBeGreaterThan(now - RETENTION_MS - stepMs);
    expect(stepsOf({ until: 5 }, MINUTE, now).steps).toBeLessThanOrEqual(1);
    expect(() => stepsOf({ since: 2, until: 1 }, MINUTE, now)).toThrow("before until");
  });
});

describe("the meter", () => {
  function start(adopted = []) {
    const units = new Map(adopted.map((unit) => [unit.name, unit]));
    let listener: (status: unknown) => void;
    let time = 0;
    const meter = new UnitMeter({
      supervisor: {
        list: () => [...units.values()],
        status: async (name) => units.get(name),
        content: (name) => units.get(name)?.content,
        onChange(given) {
          listener = given;
          return () => {};
        },
      },
      subjectOf: (unit) =>
        units.has(unit) ? { unit, created: units.get(unit).created } : undefined,
      volumesOf: () => [{ key: "shared", bytes: 2048 }],
      now: () => time,
    });
    return {
      units,
      set(change, name = "a") {
        units.set(name, { ...running(name), ...units.get(name), ...change });
        listener(units.get(name));
      },
      async next() {
        time += 1_000;
        return (await meter.sample()).map(({ values }) => values);
      },
    };
  }
  const running = (name) => {
    return { name, active: "active", restarts: 0, created: 1, content: "1", memoryBytes: 1024 };
  };

  it("does not count the past of an adopted unit", async () => {
    const { set, next } = start([{ ...running("a"), cpuUsec: 9e9, restarts: 7 }]);
    expect(await next()).toEqual([[null, 1, 2, 0, 0]]);
    set({ cpuUsec: 9e9 + 500_000 });
    expect(await next()).toEqual([[500, 1, 2, 0, 0]]);
  });

  it("counts restarts and updates between samples, and the CPU of the new run", async () => {
    const { set, next, units } = start();
    set({ cpuUsec: 100_000 });
    expect(await next()).toEqual([[100, 1, 2, 0, 0]]);
    set({ restarts: 2 });
    set({ active: "inactive", restarts: 0, healthFailure: { restarts: 1 } });
    set({ active: "active", restarts: 1, content: "2", cpuUsec: 300_000 });
    expect(await next()).toEqual([[300, 1, 2, 4, 1]]);
    set({ restarts: 2 });
    units.delete("a");
    expect((await next())[0][3]).toBe(1);
    expect(await next()).toEqual([]);
  });

  it("gives a new unit none of its namesake's counts, and counts a shared volume once", async () => {
    const { set, next } = start();
    set({});
    set({ restarts: 5 });
    set({ created: 2, content: "2" });
    set({}, "b");
    expect(await next()).toEqual([
      [null, 1, 2, 0, 0],
      [null, 1, null, 0, 0],
    ]);
  });
});
