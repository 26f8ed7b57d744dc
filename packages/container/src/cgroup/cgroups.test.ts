import { mkdir, mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { SandboxSpec } from "../runtime.js";
import { Cgroups } from "./cgroups.js";
import { limitsOf } from "./limits.js";

const SPEC: SandboxSpec = {
  id: "web.service",
  notify: false,
  cpuQuotaPercent: 150,
  cpuWeight: 50,
  memoryMaxBytes: 1 << 20,
  memoryHighBytes: 1 << 19,
  tasksMax: 7,
  slices: [{ id: "a.slice", tasksMax: 100 }, { id: "a-b.slice" }],
};

// Plain directories stand for the trees: what is written where can be seen on any machine.
async function trees(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "flotilla-cgroups-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

test("v2: all limits and memory accounting are in one hierarchy", async () => {
  const unified = await trees();
  const layout = { mode: "v2", unified, controllers: new Map(), mounts: [] } as const;
  const cgroups = await Cgroups.open("flotilla/n1", "auto", false, layout);
  const plan = await cgroups.plan({ ...SPEC, oomKillsAll: true });
  const slice = join(unified, "flotilla/n1/a.slice");
  const own = join(slice, "a-b.slice/web.service");
  expect(plan).toMatchObject({ track: own, ignored: [], accounting: own });
  const writes = plan?.limits.map(({ directory, file, content }) => [directory, file, content]);
  expect(writes).toEqual([
    [slice, "pids.max", "100"],
    [own, "cpu.max", "150000 100000"],
    [own, "cpu.weight", "50"],
    [own, "memory.max", "1048576"],
    [own, "memory.high", "524288"],
    [own, "pids.max", "7"],
    [own, "memory.oom.group", "1"],
  ]);
  expect(new Set(plan?.limits.map((limit) => limit.join))).toEqual(new Set([own]));
});

test.each([
  [0.05, 100, "1000 1000000"],
  [0.5, 100, "1000 200000"],
  [33.33, 100, "33330 100000"],
  [250, 100, "250000 100000"],
  [50, 10, "5000 10000"],
  [50, 0.1, "1000 2000"],
  [50, 5000, "500000 1000000"],
])("a quota of %d %% of a CPU in %d ms is %s", (cpuQuotaPercent, cpuQuotaPeriodMs, max) => {
  const [limit] = limitsOf({ cpuQuotaPercent, cpuQuotaPeriodMs });
  expect(limit?.v2).toEqual([["cpu.max", max]]);
});

test.each([
  [{ memoryLowBytes: Number.POSITIVE_INFINITY }, ["memory.low max"], []],
  [{ memoryMinBytes: 4096.5, memorySwapMaxBytes: 0 }, ["memory.min 4096", "memory.swap.max 0"], []],
  [{ memoryMaxBytes: Number.POSITIVE_INFINITY }, [], []],
  [{ allowedCpus: "0-3,7", allowedMemoryNodes: "0" }, ["cpuset.cpus 0-3,7", "cpuset.mems 0"], []],
  // BFQ's weights end at 1000.
  [{ ioWeight: 10_000 }, ["io.weight default 10000", "io.bfq.weight 1000"], ["bfq.weight 1000"]],
  [
    { ioDevices: [{ path: "/dev/a", weight: 50 }] },
    ["io.weight 8:0 50", "io.bfq.weight 8:0 50"],
    ["bfq.weight_device 8:0 50"],
  ],
  [
    { ioDevices: [{ path: "/dev/a", readBytesMax: 1000, writesMax: 5, latencyTargetMs: 0.5 }] },
    ["io.max 8:0 rbps=1000 wbps=max riops=max wiops=5", "io.latency 8:0 target=500"],
    ["throttle.read_bps_device 8:0 1000", "throttle.write_iops_device 8:0 5"],
  ],
  [{ ioDevices: [{ path: "/dev/none", weight: 50 }] }, [], []],
])("%j", (spec, v2, v1) => {
  const limits = limitsOf(spec, new Map([["/dev/a", "8:0"]]));
  const texts = (version: "v1" | "v2"): readonly string[] =>
    limits.flatMap((limit) => (limit[version] ?? []).map((write) => write.join(" ")));
  expect(texts("v2")).toEqual(v2);
  expect(texts("v1").map((text) => text.replace("blkio.", ""))).toEqual(v1);
});

test("a claim to memory is passed on by the runtime's own cgroups", async () => {
  const unified = await trees();
  const layout = { mode: "v2", unified, controllers: new Map(), mounts: [] } as const;
  const cgroups = await Cgroups.open("flotilla/n1", "auto", false, layout);
  const slices = [{ id: "a.slice" }];
  const plan = await cgroups.plan({ id: "a.service", notify: false, slices, memoryLowBytes: 5 });
  const writes = plan?.limits.map(({ directory, content }) => [directory, content]);
  expect(writes).toEqual([
    [join(unified, "flotilla/n1/a.slice/a.service"), "5"],
    [join(unified, "flotilla/n1"), "sum"],
    [join(unified, "flotilla"), "sum"],
  ]);
});

test("a limit for a missing device is reported as ignored", async () => {
  const unified = await trees();
  const layout = { mode: "v2", unified, controllers: new Map(), mounts: [] } as const;
  const cgroups = await Cgroups.open("flotilla/n1", "auto", false, layout);
  const ioDevices = [{ path: "/dev/not-there", weight: 50 }];
  const plan = await cgroups.plan({ id: "a.service", notify: false, ioDevices });
  expect(plan?.ignored).toEqual(["ioWeight of /dev/not-there"]);
});

test("hybrid: processes are tracked in v2, limits are in v1, and unsupported limits are reported", async () => {
  const root = await trees();
  const unified = join(root, "unified");
  const cpu = join(root, "cpu");
  await mkdir(unified);
  const layout = {
    mode: "hybrid",
    unified,
    controllers: new Map(["cpu", "pids", "memory"].map((name) => [name, cpu])),
    mounts: [cpu],
  } as const;
  const cgroups = await Cgroups.open("f/n", "auto", false, layout);
  const plan = await cgroups.plan(SPEC);
  expect(plan?.track).toBe(join(unified, "f/n/a.slice/a-b.slice/web.service"));
  expect(plan?.ignored).toEqual(["memoryHighBytes"]);
  const own = join(cpu, "f/n/a.slice/a-b.slice/web.service");
  const limits = plan?.limits.map(({ name, directory, file, content }) => [
    name,
    directory,
    `${file} ${content}`,
  ]);
  expect(limits).toEqual([
    // A slice's limit holds for those who are in the slice's cgroup of that controller.
    ["tasksMax of a.slice", join(cpu, "f/n/a.slice"), "pids.max 100"],
    ["cpuQuotaPercent", own, "cpu.cfs_period_us 100000"],
    ["cpuQuotaPercent", own, "cpu.cfs_quota_us 150000"],
    ["cpuWeight", own, "cpu.shares 512"],
    ["memoryMaxBytes", own, "memory.limit_in_bytes 1048576"],
    ["tasksMax", own, "pids.max 7"],
  ]);
  expect(new Set(plan?.limits.map((limit) => limit.join))).toEqual(new Set([own]));
});

test("closing keeps the ancestors, in which another runtime may be creating its cgroups", async () => {
  const unified = await trees();
  const layout = { mode: "v2", unified, controllers: new Map(), mounts: [] } as const;
  const cgroups = await Cgroups.open("flotilla/n1", "auto", false, layout);
  expect(await readdir(join(unified, "flotilla"))).toEqual(["n1"]);
  await cgroups.close();
  expect(await readdir(join(unified, "flotilla"))).toEqual([]);
});
