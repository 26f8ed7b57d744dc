import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { canMount } from "@flotilla/test-support/abilities";
import { describe, expect, it } from "vitest";
import { startHarness } from "./support/harness.js";
import { CANNOT_RUN, startReal } from "./support/real.js";

const SLEEP = "ExecStart=/bin/sleep 60\n";

it("services run in their slices, which come and go with them", async () => {
  const { supervisor, runtime } = await startHarness();
  await supervisor.load("web.slice", "[Slice]\nTasksMax=50\nMemoryHigh=1G\n");
  await supervisor.load("a.service", `[Service]\nSlice=web-front.slice\nMemoryHigh=1M\n${SLEEP}`);
  await supervisor.load("b.service", `[Service]\n${SLEEP}`);
  expect(await supervisor.start("a.service")).toBe("done");
  expect(await supervisor.start("b.service")).toBe("done");
  const [a, b] = runtime.created;
  // web-front.slice is not loaded: it is in web.slice by its name.
  expect(a).toMatchObject({
    memoryHighBytes: 1 << 20,
    slices: [
      { id: "web.slice", tasksMax: 50, memoryHighBytes: 2 ** 30 },
      { id: "web-front.slice" },
    ],
  });
  expect(b).not.toHaveProperty("slices");
  await supervisor.load("c.service", `[Service]\nSlice=web.slice\n${SLEEP}`);
  await supervisor.start("c.service");
  expect(await supervisor.status("web.slice")).toMatchObject({ active: "active" });
  expect(await supervisor.stop("web.slice")).toBe("done");
  expect(await supervisor.status("c.service")).toMatchObject({ active: "inactive" });
});

it("slice settings apply to the units in the slice", async () => {
  const { supervisor, runtime } = await startHarness();
  const outer = "DefaultMemoryLow=10M\nDisableControllers=io\nIPAddressDeny=any";
  await supervisor.load("web.slice", `[Slice]\n${outer}\n`);
  await supervisor.load("web-front.slice", "[Slice]\nDefaultMemoryMin=1M\nIOWeight=9\n");
  const own = [
    ...["Slice=web-front.slice", "MemoryMin=0", "IOWeight=5", "IPAddressAllow=localhost"],
    ...["SocketBindDeny=any", "SocketBindAllow=ipv6:tcp:80", "SocketBindAllow=udp:5-9", ""],
  ].join("\n");
  await supervisor.load("a.service", `[Service]\n${own}DeviceAllow=/dev/char/1:5 r\n${SLEEP}`);
  await supervisor.start("a.service");
  const [{ devices, ...made } = {}] = runtime.created;
  const memoryLowBytes = 10 << 20;
  expect(made).toEqual({
    id: "a.service",
    notify: false,
    memoryMinBytes: 0,
    memoryLowBytes,
    binds: {
      denied: [{}],
      allowed: [
        { family: "ipv6", protocol: "tcp", ports: [80, 80] },
        { protocol: "udp", ports: [5, 9] },
      ],
    },
    addresses: { denied: ["0.0.0.0/0", "::/0"], allowed: ["127.0.0.0/8", "::1/128"] },
    slices: [{ id: "web.slice" }, { id: "web-front.slice", memoryLowBytes }],
  });
  // The default devices are included.
  expect(devices).toContainEqual({ type: "char", major: 1, minor: 3, rights: "rwm" });
  expect(devices?.at(-1)).toEqual({ type: "char", major: 1, minor: 5, rights: "r" });
});

it("PrivateDevices= also filters a container's devices", async () => {
  const { supervisor, runtime } = await startHarness();
  await supervisor.load("a.service", `[Service]\nRootDirectory=/\nPrivateDevices=yes\n${SLEEP}`);
  await supervisor.start("a.service");
  const [{ devices } = {}] = runtime.created;
  expect(devices).toContainEqual({ type: "char", major: 1, minor: 3, rights: "rwm" });
});

it("percentages are those of the machine", async () => {
  const { supervisor, runtime } = await startHarness();
  await supervisor.load("web.slice", "[Slice]\nMemoryMax=50%\nMemoryHigh=25%\nTasksMax=10%\n");
  const own = "Slice=web.slice\nMemoryMax=20%\nMemoryHigh=10%\nTasksMax=1%";
  await supervisor.load("a.service", `[Service]\n${own}\n${SLEEP}`);
  await supervisor.start("a.service");
  const part = (percent: number): number => Math.floor((totalmem() * percent) / 100);
  const kernel = (name: string): number =>
    Number(readFileSync(`/proc/sys/kernel/${name}`, "utf8").trim());
  const tasks = Math.min(kernel("threads-max"), kernel("pid_max") - 1);
  const tasksMax = Math.floor(tasks / 10);
  expect(runtime.created).toMatchObject([
    {
      memoryMaxBytes: part(20),
      memoryHighBytes: part(10),
      tasksMax: Math.floor(tasks / 100),
      slices: [{ id: "web.slice", memoryMaxBytes: part(50), memoryHighBytes: part(25), tasksMax }],
    },
  ]);
});

it("isolate stops all unneeded units except exempt ones", async () => {
  const { supervisor } = await startHarness();
  const units = {
    "rescue.target": "[Unit]\nAllowIsolate=yes\nWants=shell.service\n",
    "shell.service": `[Unit]\nRequires=disk.service\n[Service]\n${SLEEP}`,
    "disk.service": `[Service]\n${SLEEP}`,
    "web.service": `[Service]\n${SLEEP}`,
    "log.service": `[Unit]\nIgnoreOnIsolate=yes\n[Service]\n${SLEEP}`,
    "own.slice": "",
  };
  for (const [name, text] of Object.entries(units))
    await supervisor.load(name, text || "[Slice]\n");
  for (const name of ["disk.service", "web.service", "log.service", "own.slice"]) {
    await supervisor.start(name);
  }
  await expect(supervisor.isolate("web.service")).rejects.toMatchObject({ code: "refused" });
  expect(await supervisor.isolate("rescue.target")).toBe("done");
  await expect.poll(async () => (await supervisor.status("web.service"))?.active).toBe("inactive");
  const active = supervisor.list().filter((unit) => unit.active === "active");
  expect(active.map(({ name }) => name).sort()).toEqual([
    "disk.service",
    "log.service",
    "own.slice",
    "rescue.target",
    "shell.service",
  ]);
});

describe.skipIf(CANNOT_RUN ?? !canMount)("protection of real processes", () => {
  it("follows the settings for every command without the + prefix", async () => {
    const { supervisor, output, notes } = await startReal();
    const own = `flotilla-protection-${process.pid}`;
    const settings = [
      "Type=oneshot\nProtectSystem=strict\nPrivateTmp=yes\nNoNewPrivileges=yes\nOOMScoreAdjust=500",
      "CapabilityBoundingSet=~CAP_SYS_TIME CAP_NET_ADMIN\nPrivateDevices=yes\nPAMName=login",
      `RuntimeDirectory=${own}\nReadWritePaths=-/not/there`,
    ];
    const write = `touch /etc/x 2>/dev/null || echo etc is read-only; touch /tmp/${own} $$RUNTIME_DIRECTORY/x && echo rest is not`;
    const script =
      "ls -A /tmp; cat /proc/self/oom_score_adj; grep NoNewPrivs /proc/self/status | cut -f2; grep CapBnd /proc/self/status | cut -f2";
    await supervisor.load(
      "p.service",
      `[Service]\n${settings.join("\n")}\nExecStart=/bin/sh -c "${write}"\nExecStart=/bin/sh -c "${script}"\nExecStart=+/bin/sh -c "test -e /tmp/${own} || echo not outside"\n`,
    );
    expect(await supervisor.start("p.service")).toBe("done");
    const lines = await output("p.service");
    const dropped = Number(BigInt(`0x${lines.at(-2)}`) & ((1n << 25n) | (1n << 12n) | (1n << 27n)));
    expect([...lines.slice(0, -2), dropped, lines.at(-1)]).toEqual([
      "etc is read-only",
      "rest is not",
      own,
      "500",
      "1",
      0,
      "not outside",
    ]);
    expect(await notes("p.service")).toContain("Not enforced by this supervisor: PAMName.");
  });
});
