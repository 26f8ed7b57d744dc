import { readFileSync } from "node:fs";
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { createRuntime } from "@flotilla/container";
import { canCreateCgroups } from "@flotilla/test-support/abilities";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { createSupervisor, type LocalSupervisor, type UnitStatus } from "../src/index.js";
import { connectSystemd } from "../src/systemd/index.js";
import { CANNOT_RUN } from "./support/real.js";

const CGROUPS = "/sys/fs/cgroup";

const CANNOT_LIMIT = CANNOT_RUN ?? missing();
if (CANNOT_LIMIT) console.warn(`limits of cgroup v2 skipped: ${CANNOT_LIMIT}`);

function missing(): string | undefined {
  if (!canCreateCgroups) return "needs the right to create cgroups";
  try {
    const there = readFileSync(join(CGROUPS, "cgroup.controllers"), "utf8").split(/\s/);
    if (["cpu", "memory", "pids"].every((controller) => there.includes(controller))) return;
  } catch {
    // v1, or none.
  }
  return "this machine has no controllers of cgroup v2, `npm run test:cgroup2` brings one that has";
}

interface Backend {
  readonly name: string;
  make(directory: string): Promise<LocalSupervisor>;
}

const OURS: Backend = {
  name: "this package",
  make: async (directory) =>
    createSupervisor({
      runtime: await createRuntime({ directory: join(directory, "runtime") }),
      directory: join(directory, "state"),
    }),
};

const SYSTEMD: Backend = { name: "systemd", make: () => connectSystemd() };

/** Uses systemd only in a virtual machine, so that tests never touch a real host's systemd. */
const BACKENDS = process.env["IN_VIRTUAL_MACHINE"] ? [OURS, SYSTEMD] : [OURS];

const SLICES = {
  "web.slice": "MemoryMax=200M\nMemoryHigh=150M\nTasksMax=50\nCPUQuota=150%\nCPUWeight=200",
  "small.slice": "MemoryMax=24M",
  "open.slice": "DisableControllers=cpu io",
  "guard.slice": "MemoryMin=16M\nMemoryLow=32M\nDefaultMemoryLow=8M\nAllowedCPUs=0-1\nIOWeight=300",
};

const SLEEP = "ExecStart=/bin/sleep 600";

/** Services, and what the kernel's files then say of their cgroups and those around them. */
const LIMITED = [
  {
    name: "all.service",
    settings: [
      ...["Slice=web-front.slice", "CPUQuota=20%", "CPUWeight=50", "MemoryMax=64M"],
      ...["MemoryHigh=48M", "TasksMax=10"],
    ],
    cgroups: {
      "web.slice": {
        "cpu.max": "150000 100000",
        "cpu.weight": "200",
        "memory.max": `${200 << 20}`,
        "memory.high": `${150 << 20}`,
        "pids.max": "50",
      },
      "web-front.slice": {
        "cpu.max": "max 100000",
        "cpu.weight": "100",
        "memory.max": "max",
        "memory.high": "max",
        "pids.max": "max",
      },
      "all.service": {
        "cpu.max": "20000 100000",
        "cpu.weight": "50",
        "memory.max": `${64 << 20}`,
        "memory.high": `${48 << 20}`,
        "memory.oom.group": "0",
        "pids.max": "10",
      },
    },
  },
  {
    name: "without.service",
    settings: ["MemoryMax=infinity", "TasksMax=infinity"],
    cgroups: {
      "without.service": { "memory.max": "max", "memory.high": "max", "pids.max": "max" },
    },
  },
  {
    name: "modest.service",
    settings: ["CPUWeight=idle", "CPUQuota=0.5%"],
    cgroups: { "modest.service": { "cpu.idle": "1", "cpu.weight": "0", "cpu.max": "1000 200000" } },
  },
  {
    name: "guarded.service",
    settings: [
      ...["Slice=guard.slice", "MemoryMin=4M", "MemorySwapMax=0", "CPUQuota=50%"],
      ...["CPUQuotaPeriodSec=10ms", "AllowedCPUs=1", "AllowedMemoryNodes=0", "IOWeight=50"],
      ...["IOReadBandwidthMax=/dev/vda 1M", "IOWriteIOPSMax=/dev/vda 100"],
    ],
    cgroups: {
      "guard.slice": {
        "memory.min": `${16 << 20}`,
        "memory.low": `${32 << 20}`,
        "cpuset.cpus": "0-1",
        "io.weight": "default 300",
      },
      "guarded.service": {
        "memory.min": `${4 << 20}`,
        "memory.low": `${8 << 20}`,
        "memory.swap.max": "0",
        "cpu.max": "5000 10000",
        "cpuset.cpus": "1",
        "cpuset.mems": "0",
        "io.weight": "default 50",
        "io.max": "DISK rbps=1000000 wbps=max riops=max wiops=100",
      },
    },
  },
  {
    name: "old.service",
    settings: [
      ...["MemoryLimit=64M", "CPUShares=1000", "BlockIOWeight=250"],
      "BlockIOWriteBandwidth=/dev/vda 2M",
    ],
    cgroups: {
      "old.service": {
        "memory.max": `${64 << 20}`,
        "cpu.weight": "97",
        "io.weight": "default 50",
        "io.max": "DISK rbps=max wbps=2000000 riops=max wiops=max",
      },
    },
  },
  {
    name: "unlimited.service",
    settings: ["Slice=open.slice", "CPUWeight=50", "IOWeight=50", "TasksMax=7"],
    cgroups: {
      "unlimited.service": { "cpu.weight": "none", "io.weight": "none", "pids.max": "7" },
    },
  },
  {
    name: "together.service",
    settings: ["OOMPolicy=kill"],
    cgroups: { "together.service": { "memory.oom.group": "1" } },
  },
];

/** It takes all the memory that it gets. */
const HOG = "/usr/bin/tail /dev/zero";

/** Services that exceed their limits, and their expected results. */
const GREEDY: readonly (readonly [
  name: string,
  settings: readonly string[],
  end: Partial<UnitStatus>,
])[] = [
  ["memory", ["MemoryMax=24M", `ExecStart=${HOG}`], { result: "oom-kill", exitSignal: "SIGKILL" }],
  ["memory-of-slice", ["Slice=small.slice", `ExecStart=${HOG}`], { result: "oom-kill" }],
  [
    "memory-before",
    ["MemoryMax=24M", `ExecStartPre=${HOG}`, "ExecStart=/bin/true"],
    { result: "oom-kill" },
  ],
  [
    "memory-of-child",
    ["MemoryMax=24M", `ExecStart=/bin/sh -c "${HOG} & exec sleep 600"`],
    { result: "oom-kill", exitSignal: "SIGTERM" },
  ],
  [
    "memory-all-killed",
    ["MemoryMax=24M", "OOMPolicy=kill", `ExecStart=/bin/sh -c "${HOG} & exec sleep 600"`],
    { result: "oom-kill", exitSignal: "SIGKILL" },
  ],
  [
    "memory-goes-on",
    ["MemoryMax=24M", "OOMPolicy=continue", `ExecStart=/bin/sh -c "${HOG}; exit 3"`],
    { result: "exit-code", exitCode: 3 },
  ],
  // The third process is the fourth task.
  ...([3, 4] as const).map(
    (tasks) =>
      [
        `tasks-${tasks}`,
        [`TasksMax=${tasks}`, 'ExecStart=/bin/sh -c "sleep 600 & sleep 600 & sleep 600 & exit 7"'],
        { result: "exit-code", exitCode: tasks === 3 ? 2 : 7 },
      ] as const,
  ),
];

/** The cgroup of a process, from the outermost that it is in. */
async function cgroupOf(pid: number): Promise<readonly string[]> {
  const text = await readFile(`/proc/${pid}/cgroup`, "utf8");
  return text.trim().replace("0::/", "").split("/");
}

async function filesOf(path: readonly string[], files: readonly string[]): Promise<object> {
  const read = async (file: string): Promise<readonly [string, string]> => {
    const text = await readFile(join(CGROUPS, ...path, file), "utf8").catch(() => "none");
    // The number of a disk is not the same everywhere.
    return [file, text.trim().replace(/^\d+:\d+/, "DISK")];
  };
  return Object.fromEntries(await Promise.all(files.map(read)));
}

describe.skipIf(CANNOT_LIMIT).each(BACKENDS)("limits by cgroup v2, by $name", ({ make }) => {
  let directory = "";
  let supervisor: LocalSupervisor;

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "flotilla-supervisor-"));
    supervisor = await make(directory);
    for (const [name, text] of Object.entries(SLICES)) {
      await supervisor.load(name, `[Slice]\n${text}\n`);
    }
  });

  afterAll(async () => {
    await supervisor?.shutdown();
    await rm(directory, { recursive: true, force: true });
  });

  async function start(name: string, settings: readonly string[]): Promise<void> {
    await supervisor.load(name, `[Service]\n${settings.join("\n")}\n`);
    await supervisor.start(name);
  }

  it.each(LIMITED)("$name: the kernel's files say so", async ({ name, settings, cgroups }) => {
    await start(name, [...settings, SLEEP]);
    const path = await cgroupOf((await supervisor.status(name))?.mainPid ?? 0);
    for (const [cgroup, files] of Object.entries(cgroups)) {
      const around = path.slice(0, path.indexOf(cgroup) + 1);
      expect({ [cgroup]: await filesOf(around, Object.keys(files)) }).toEqual({ [cgroup]: files });
    }
    await supervisor.stop(name);
    await expect(readdir(join(CGROUPS, ...path))).rejects.toMatchObject({ code: "ENOENT" });
  });

  it.each(GREEDY)("%s", async (name, settings, end) => {
    const unit = `${name}.service`;
    await start(unit, settings);
    await expect
      .poll(async () => (await supervisor.status(unit))?.active, { timeout: 30_000 })
      .toBe("failed");
    expect(await supervisor.status(unit)).toMatchObject(end);
  });

  it.runIf(make === OURS.make)("above, memory is claimed for all that is below", async () => {
    for (const [name, size] of [
      ["first", "5M"],
      ["second", "3M"],
    ]) {
      await start(`${name}.service`, [`MemoryLow=${size}`, SLEEP]);
    }
    const path = await cgroupOf((await supervisor.status("first.service"))?.mainPid ?? 0);
    const claims = async (): Promise<readonly object[]> =>
      Promise.all([1, 2].map((depth) => filesOf(path.slice(0, depth), ["memory.low"])));
    const twice = (size: number): readonly object[] => Array(2).fill({ "memory.low": `${size}` });
    expect(path).toHaveLength(3);
    expect(await claims()).toEqual(twice(8 << 20));
    await supervisor.stop("first.service");
    expect(await claims()).toEqual(twice(3 << 20));
    await supervisor.stop("second.service");
    expect(await claims()).toEqual(twice(0));
  });

  it("a service that writes to a disk does so as fast as it may", async () => {
    const write = "/usr/bin/dd if=/dev/zero of=/dev/vda bs=64K count=32 oflag=direct";
    const since = performance.now();
    await start("writes.service", [
      ...["Type=oneshot", "IOWriteBandwidthMax=/dev/vda 1M", `ExecStart=${write}`],
    ]);
    expect(await supervisor.status("writes.service")).toMatchObject({ result: "success" });
    expect(performance.now() - since).toBeGreaterThan(1_500);
  });

  it("a service with Delegate= limits cgroups of its own, as any user", async () => {
    const unit = "delegated.service";
    const script = [
      "cd /sys/fs/cgroup$$(cut -d: -f3 /proc/self/cgroup); mkdir own; echo $$$$ >own/cgroup.procs",
      "echo +memory +pids >cgroup.subtree_control; echo 5 >own/pids.max; exec sleep 600",
    ];
    await start(unit, [
      ...["User=nobody", "Delegate=yes", "ExecReload=/bin/true"],
      `ExecStart=/bin/sh -ec "${script.join("; ")}"`,
    ]);
    const { mainPid = 0 } = (await supervisor.status(unit)) ?? {};
    await expect
      .poll(async () => filesOf(await cgroupOf(mainPid), ["pids.max"]), { timeout: 10_000 })
      .toEqual({ "pids.max": "5" });
    // A cgroup that passes controllers on takes no more processes.
    expect(await supervisor.reload(unit)).toBe("done");
    expect(await supervisor.stop(unit)).toBe("done");
  });

  it("a service that wants a whole CPU has the part that it may have", async () => {
    const unit = "busy.service";
    await start(unit, ["CPUQuota=20%", 'ExecStart=/bin/sh -c "while :; do :; done"']);
    const usage = async (): Promise<number> => (await supervisor.status(unit))?.cpuUsec ?? 0;
    // Before and after the looks: what it has while this process stands still counts, too.
    const since = performance.now();
    const used = await usage();
    await delay(3_000);
    const more = (await usage()) - used;
    const share = (more / 1000 / (performance.now() - since)) * 100;
    await supervisor.stop(unit);
    // A machine with other work may give it less.
    expect(share).toBeGreaterThan(1);
    expect(share).toBeLessThan(25);
  });
});
