import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { anyText } from "../../test/any-text.js";
import { formatDiagnostic } from "../diagnostics.js";
import { SECTIONS } from "../keys/sections.js";
import { parseUnitFile } from "../syntax/parse.js";
import type { LoadResult } from "../types.js";
import { loadUnit, readSettings } from "./load.js";

const KEYS = Object.values(SECTIONS).flatMap(({ keys }) => Object.keys(keys));

function load(text: string, name = "web@1.service", options = {}): LoadResult {
  return loadUnit(name, parseUnitFile(text), options);
}

function service(lines: string, name?: string) {
  const result = load(`[Service]\nExecStart=/bin/true\n${lines}\n`, name);
  expect(result.diagnostics.filter((one) => one.severity === "error")).toEqual([]);
  return result.unit!.service!;
}

/** `line:column severity code` of each diagnostic. */
function codes(result: LoadResult): string[] {
  return result.diagnostics.map(
    ({ span, severity, code }) => `${span.start.line}:${span.start.column} ${severity} ${code}`,
  );
}

describe("loadUnit", () => {
  it("types a service and fills in systemd's defaults", () => {
    const text =
      "[Unit]\nDescription=Web %i\nAfter=a.service b@.service\n[Service]\nExecStart=/bin/x %i\n";
    const { unit, diagnostics } = load(text);
    expect(diagnostics).toEqual([]);
    expect(unit?.unit.description).toBe("Web 1");
    expect(unit?.unit.after).toEqual(["a.service", "b@1.service"]);
    expect(unit?.service).toMatchObject({
      type: "simple",
      execStart: [{ path: "/bin/x", argv: ["/bin/x", "1"] }],
      restart: "no",
      restartMs: 100,
      timeoutStartMs: 90_000,
      timeoutStopMs: 90_000,
      runtimeMaxMs: Number.POSITIVE_INFINITY,
      killMode: "control-group",
      killSignal: "SIGTERM",
      notifyAccess: "none",
    });
  });

  it("uses the last scalar, and accumulates and resets lists", () => {
    const read = service(
      'Restart=no\nRestart=always\nEnvironment=A=1\nEnvironment=\nEnvironment=B=2 "C=3 4"',
    );
    expect(read.restart).toBe("always");
    expect(read.environment).toEqual({ B: "2", C: "3 4" });
  });

  it("sets both timeouts from TimeoutSec=, and treats 0 as no timeout", () => {
    const read = service("TimeoutSec=5\nTimeoutStopSec=0");
    expect([read.timeoutStartMs, read.timeoutStopMs]).toEqual([5000, Number.POSITIVE_INFINITY]);
  });

  it("reads resources", () => {
    const text =
      "[Service]\nExecStart=/bin/x\nCPUQuota=50%\nMemoryMax=25%\nTasksMax=10\nLimitNOFILE=1K\nLimitNOFILE=5:10\n";
    const { unit } = load(text, "a.service", { machine: { memoryBytes: 1000 } });
    expect(unit?.service).toMatchObject({
      cpuQuotaPercent: 50,
      memoryMaxBytes: 250,
      tasksMax: 10,
      limits: { NOFILE: { soft: 5, hard: 10 } },
    });
  });

  it("reads exit statuses and signals by name and number", () => {
    const read = service("SuccessExitStatus=TEMPFAIL 3 SIGUSR1 TERM RTMIN+2");
    expect(read.successExitStatus).toEqual({
      codes: [75, 3],
      signals: ["SIGUSR1", "SIGTERM", "SIGRTMIN+2"],
    });
  });

  it.each([
    ["[Sevice]\nA=1\n[Service]\nExecStart=/x\n", ["1:1 warning unknown-section"]],
    ["[Timer]\n[Service]\nExecStart=/x\n", ["1:1 warning unknown-section"]],
    ["[Service]\nExecStart=/x\nRestrat=no\n", ["3:1 warning unknown-key"]],
    ["[Unit]\nExecStart=/x\n[Service]\nExecStart=/x\n", ["2:1 warning wrong-section"]],
    ["[Service]\nExecStart=/x\nRestart=never\n", ["3:9 warning bad-value"]],
    [
      "[Service]\nExecStart=/x\nMemoryMax=1G # c\n",
      ["3:11 warning bad-value", "3:14 warning inline-comment"],
    ],
    [
      "[Service]\nExecStart=/x #restart\nWorkingDirectory=/srv #dir\n",
      ["3:23 warning inline-comment"],
    ],
    [
      "[Service]\nExecStrat=/a\nRestart=always\n",
      ["1:1 error missing-exec-start", "2:1 warning unknown-key"],
    ],
    [
      "[Service]\nExecStop=/a\nRemainAfterExit=yes\nRestart=always\n",
      ["4:1 error oneshot-restart"],
    ],
    ["[Unit]\nA=1\n[Service]\n", ["2:1 warning unknown-key", "3:1 error missing-exec-start"]],
    ["[Service]\nExecStart=/a\nExecStart=/b\n", ["3:1 error multiple-exec-start"]],
    ["[Service]\nType=oneshot\nExecStart=/a\nRestart=always\n", ["4:1 error oneshot-restart"]],
    ["[Service]\nExecStart=/a 'b\n", ["2:14 error invalid-exec"]],
    ["[Service]\nExecStart=/a\nExecStop=b/c\n", ["3:10 error relative-path"]],
    ["[Service]\nExecStart=/a\nExecStop=-b/c\n", ["3:10 warning relative-path"]],
    ["[Service]\nExecStart=/a\nWorkingDirectory=b\n", ["3:18 error relative-path"]],
    ["[Service]\nExecStart=/a\nMemoryLimit=1G\n", ["3:1 warning deprecated"]],
    ["[Service]\nExecStart=/a\nKillMode=none\n", ["3:10 warning deprecated"]],
    ["[Service]\nExecStart=/a \\q\n", ["2:14 warning unknown-escape"]],
    ["[Service]\nExecStart=/a %Z\n", ["2:14 error unknown-specifier"]],
    ["[Service]\nExecStart=/a %%c %c\n", ["2:18 warning deprecated"]],
    ["[Service]\nExecStart=/a\nX-Own=1\n[X-Own]\nA=1\n", []],
    ["[Service]\nExecStart=/a\nAfter=b.service\n", ["3:1 warning wrong-section"]],
    ["[Unit]\nAfter=b\n[Service]\nExecStart=/a\n", ["2:7 warning bad-value"]],
  ])("diagnoses %j", (text, expected) => {
    const result = load(text, "a.service");
    // Some cases stop at their first error: the service itself is then incomplete, too.
    expect(
      codes(result).filter((one) => expected.includes(one) || !/missing-exec/.test(one)),
    ).toEqual(expected);
    expect(result.unit === undefined).toBe(expected.some((one) => one.includes(" error ")));
  });

  it("escapes control characters in diagnostics", () => {
    const text = "[Service]\nExecStart=/a\n\x1b[31mNice=1\n";
    const shown = load(text, "a.service").diagnostics.map((one) => formatDiagnostic(one, text));
    expect(shown.join("\n")).toContain("\u241b[31mNice=");
    expect(shown.join("\n")).not.toContain("\x1b");
  });

  it("refuses a socket at a path with .. in it", () => {
    const text = "[Socket]\nListenStream=80\nListenStream=/run/../x\n";
    const { unit, diagnostics } = loadUnit("a.socket", parseUnitFile(text));
    expect([unit, diagnostics[0]?.code]).toEqual([undefined, "relative-path"]);
  });

  it.each([
    ["RestrictNamespaces=~net\nRestrictNamespaces=no", 7],
    ["RestrictNamespaces=yes\nRestrictNamespaces=net ipc", ["net", "ipc"]],
    ["CapabilityBoundingSet=CAP_KILL\nCapabilityBoundingSet=", []],
    ["CapabilityBoundingSet=5 CAP_CHOWN\nCapabilityBoundingSet=~cap_chown", ["CAP_KILL"]],
    ["Delegate=cpu\nDelegate=memory", ["cpu", "memory"]],
    ["Delegate=cpu\nDelegate=no", undefined],
    [
      "IOReadBandwidthMax=/dev/a 1K\nIOReadBandwidthMax=/dev/a 2K",
      [{ device: "/dev/a", value: 2000 }],
    ],
    ["ReadWriteDirectories=/a\nReadWritePaths=/b", undefined],
  ])("joins the lines of %j", (lines, expected) => {
    const own = readSettings("a.service", parseUnitFile(`[Service]\n${lines}\n`))["Service"] ?? {};
    const value = own[lines.slice(0, lines.indexOf("="))];
    expect(typeof expected === "number" ? (value as unknown[]).length : value).toEqual(expected);
  });

  it("suggests what was probably meant", () => {
    const [one] = load("[Service]\nExecStrat=/bin/true\n", "a.service").diagnostics.filter(
      ({ code }) => code === "unknown-key",
    );
    expect(one?.hint).toBe("Did you mean ExecStart=?");
    expect(formatDiagnostic(one!, "[Service]\nExecStrat=/bin/true\n")).toBe(
      [
        "a.service:2:1: warning: Unknown key ExecStrat= in [Service]; it is ignored. [unknown-key]",
        "  ExecStrat=/bin/true",
        "  ^^^^^^^^^",
        "  hint: Did you mean ExecStart=?",
      ].join("\n"),
    );
  });

  it("reports an invalid unit name, and loads nothing", () => {
    const result = load("", "web.servICE");
    expect(codes(result)).toEqual(["1:1 error invalid-name"]);
    expect(result.unit).toBeUndefined();
  });

  it("takes the machine's specifiers from the caller and warns of missing ones", () => {
    const text = "[Service]\nExecStart=/bin/x %H %m\n";
    const { unit, diagnostics } = load(text, "a.service", { specifiers: { H: "host" } });
    expect(unit?.service?.execStart[0]?.argv).toEqual(["/bin/x", "host", "%m"]);
    expect(diagnostics.map((one) => one.code)).toEqual(["unresolved-specifier"]);
    expect(load(text, "a.service").diagnostics).toEqual([]);
  });

  it("does not report a missing instance in a template", () => {
    const text =
      "[Service]\nExecStart=/x\n[X-Fleet]\nMachineOf=%i.service\n[X-Flotilla]\nPort=%i\n";
    expect(load(text, "web@.service").diagnostics).toEqual([]);
    expect(load(text, "web@.service").unit?.name.isTemplate).toBe(true);
    expect(codes(load(text, "web@x.service"))).toEqual(["6:6 error bad-value"]);
  });

  it("accepts a socket template that names its service", () => {
    const text = "[Socket]\nListenStream=/run/echo-%i.sock\nService=other@%i.service\n";
    expect(load(text, "echo@.socket").diagnostics).toEqual([]);
    expect(load(text, "echo@.socket").unit?.socket?.service).toBe("other@.service");
    expect(load(text, "echo@1.socket").unit?.socket?.service).toBe("other@1.service");
    expect(codes(load(text, "echo.socket"))).toContain("3:9 warning bad-value");
  });

  it("never throws, whatever a specifier expands to", () => {
    const values = [
      "%i",
      "a%i",
      "/%i",
      "/a%i",
      "/%i.a",
      "/a/%I",
      "/a%f",
      "/a%j",
      "/a%n",
      "A=%i",
    ].concat(
      ...["service", "slice", "socket"].map((type) => [
        `a@%i.${type}`,
        `%i.${type}`,
        `aaaaaaaaa%i%i.${type}`,
      ]),
    );
    const names = ["a", "a@", "a@b", "a@..", "a@--x", "a@\\x2f..", "a-", `a@${"b".repeat(240)}`];
    const thrown = new Set();
    for (const [section, { keys, types = ["service"] }] of Object.entries(SECTIONS)) {
      for (const [key, { type }] of Object.entries(keys)) {
        // Other values are parsed at once, and so cannot fail later.
        if (type.isPlain === undefined) continue;
        for (const value of values) {
          const file = parseUnitFile(`[${section}]\n${key}=${value}\n`);
          for (const name of names) {
            for (const options of [{}, { specifiers: {} }]) {
              try {
                readSettings(`${name}.${types[0]}`, file, options);
              } catch {
                thrown.add(`${key}=${value}`);
              }
            }
          }
        }
      }
    }
    expect([...thrown]).toEqual([]);
  });

  it("never throws, whatever the text", async () => {
    const line = fc.oneof(
      fc.constantFrom("[Unit]", "[Service]", "[X-Fleet]", "[X-Flotilla]", "[Install]", "\\"),
      fc.tuple(fc.constantFrom(...KEYS), anyText(20)).map(([key, value]) => `${key}=${value}`),
      fc
        .tuple(fc.constantFrom(...KEYS), fc.constantFrom("%I", "'", "\\", "[", "-", "@", "%", "$"))
        .map(([key, value]) => `${key}=${value}`),
    );
    await fc.assert(
      fc.property(fc.array(line, { maxLength: 12 }), (lines) => {
        const text = lines.join("\n");
        for (const one of load(text, "a@--x.service").diagnostics) formatDiagnostic(one, text);
      }),
      { numRuns: 500 },
    );
  });

  it("reads conditions and assertions with their prefixes", () => {
    const text = "[Unit]\nConditionPathExists=/a\nConditionPathExists=\nAssertUser=root\n";
    const file = parseUnitFile(`${text}ConditionPathExists=|! /b-%i\n`);
    expect(loadUnit("a@1.target", file).unit?.unit.conditions).toEqual([
      { name: "PathExists", argument: "/b-1", isAssert: false, isNegated: true, isTrigger: true },
      { name: "User", argument: "root", isAssert: true, isNegated: false, isTrigger: false },
    ]);
  });

  it.each([
    ["CPUQuota=50%\nCPUQuotaPeriodSec=10ms", { cpuQuotaPercent: 50, cpuQuotaPeriodMs: 10 }],
    ["AllowedCPUs=0-3\nAllowedCPUs=7 9", { allowedCpus: "0-3,7,9" }],
    ["AllowedMemoryNodes=0", { allowedMemoryNodes: "0" }],
    ["MemoryMin=0\nMemoryLow=infinity", { memoryMinBytes: 0, memoryLowBytes: Infinity }],
    [
      "MemorySwapMax=0\nDefaultMemoryLow=10%",
      { memorySwapMaxBytes: 0, defaultMemoryLowBytes: 100 },
    ],
    // Legacy keys apply only if none of the new keys is set.
    ["MemoryLimit=500", { memoryMaxBytes: 500 }],
    ["MemoryLimit=500\nMemoryHigh=400", { memoryHighBytes: 400 }],
    ["CPUShares=512", { cpuWeight: 50 }],
    ["CPUShares=512\nCPUWeight=10", { cpuWeight: 10 }],
    ["BlockIOWeight=250", { ioWeight: 50 }],
    ["BlockIOWeight=250\nIOWeight=30", { ioWeight: 30 }],
    [
      "BlockIODeviceWeight=/dev/a 500\nBlockIOReadBandwidth=/dev/a 1M",
      { ioDevices: [{ path: "/dev/a", weight: 100, readBytesMax: 1e6 }] },
    ],
    [
      "IODeviceWeight=/dev/a 20\nIOWriteBandwidthMax=/dev/b 1K\nIOWriteIOPSMax=/dev/a 5\nIOWriteIOPSMax=/dev/a 6",
      {
        ioDevices: [
          { path: "/dev/a", weight: 20, writesMax: 6 },
          { path: "/dev/b", writeBytesMax: 1000 },
        ],
      },
    ],
    ["IOReadIOPSMax=/dev/a 5\nIOReadIOPSMax=/dev/a infinity", {}],
    [
      "IPAddressDeny=any\nIPAddressAllow=::1\nIPAddressAllow=10.0.0.0/8 localhost",
      { ipAddressAllow: ["::1", "10.0.0.0/8", "localhost"], ipAddressDeny: ["any"] },
    ],
    [
      "DisableControllers=cpu io\nDisableControllers=memory",
      { disableControllers: ["cpu", "io", "memory"] },
    ],
    [
      "SocketBindDeny=any\nSocketBindAllow=ipv4:tcp:80\nSocketBindAllow=udp",
      { socketBindAllow: ["ipv4:tcp:80", "udp:any"], socketBindDeny: ["any"] },
    ],
    [
      "DevicePolicy=strict\nDeviceAllow=/dev/a r\nDeviceAllow=char-pts",
      {
        devicePolicy: "strict",
        deviceAllow: [
          { device: "/dev/a", rights: "r" },
          { device: "char-pts", rights: "rwm" },
        ],
      },
    ],
    [
      "IODeviceLatencyTargetSec=/dev/a 25ms",
      { ioDevices: [{ path: "/dev/a", latencyTargetMs: 25 }] },
    ],
  ])("reads the resource limits of %s", (lines, limits) => {
    const read = load(`[Slice]\n${lines}\n`, "a.slice", { machine: { memoryBytes: 1000 } });
    expect(read.unit?.slice).toEqual(limits);
  });

  it.each([
    ["Delegate=yes", ["cpu", "cpuset", "io", "memory", "pids"]],
    ["Delegate=pids\nDelegate=memory", ["pids", "memory"]],
    ["Delegate=pids\nDelegate=", []],
    ["Delegate=yes\nDelegate=no", undefined],
  ])("%j delegates %j", (lines, delegate) => {
    const { unit } = load(`[Service]\nExecStart=/a\n${lines}\n`, "a.service");
    expect(unit?.service?.delegate).toEqual(delegate);
  });

  it("types slices and scopes", () => {
    const slice = load("[Slice]\nMemoryMax=50%\nMemoryHigh=1G\nCPUQuota=20%\n", "a.slice", {
      machine: { memoryBytes: 1000 },
    });
    const limits = { memoryMaxBytes: 500, memoryHighBytes: 1 << 30, cpuQuotaPercent: 20 };
    expect(slice.unit?.slice).toEqual(limits);
    const scope = load(
      "[Scope]\nCPUWeight=idle\nTasksMax=5\nTimeoutStopSec=3\nKillMode=process\n",
      "a.scope",
    );
    expect(scope.unit?.scope).toMatchObject({
      cpuWeight: 0,
      tasksMax: 5,
      timeoutStopMs: 3000,
      runtimeMaxMs: Number.POSITIVE_INFINITY,
      killMode: "process",
      killSignal: "SIGTERM",
    });
  });

  it("has no service section for other types", () => {
    const { unit, diagnostics } = load("[Unit]\nDescription=x\n", "multi.target");
    expect(diagnostics).toEqual([]);
    expect(unit?.service).toBeUndefined();
  });
});

describe("[X-Fleet]", () => {
  function fleet(lines: string, name = "foo@bar.service") {
    return load(`[Service]\nExecStart=/bin/true\n[X-Fleet]\n${lines}\n`, name);
  }

  it("groups metadata by key and unquotes multi-values", () => {
    const { unit } = fleet(
      'MachineMetadata="a=1" "b=2"\nMachineMetadata=a=3\nMachineMetadata=h=%i',
    );
    expect(unit?.fleet.machineMetadata).toEqual(
      new Map([
        ["a", ["1", "3"]],
        ["b", ["2"]],
        ["h", ["bar"]],
      ]),
    );
  });

  it("points at malformed metadata within a multi-value", () => {
    const result = fleet('MachineMetadata="a=1" "foo=a=b"');
    expect(codes(result)).toEqual(["4:23 error bad-value"]);
  });

  it("takes the instance from the first @ to the last dot", () => {
    const { unit } = fleet("MachineOf=%i.service", "foo@bar@baz.service");
    expect(unit?.fleet.machineOf).toEqual(["bar@baz.service"]);
    const plain = fleet("MachineMetadata=a=%p%i%n", "foo.service").unit;
    expect(plain?.fleet.machineMetadata.get("a")).toEqual(["foofoo.service"]);
  });

  it("splits Conflicts at spaces, and checks globs", () => {
    expect(
      fleet("Conflicts=a*.service b?.service\nX-Conflicts=c.service").unit?.fleet.conflicts,
    ).toEqual(["a*.service", "b?.service", "c.service"]);
    expect(codes(fleet("Conflicts=[a"))).toEqual(["4:11 error bad-value"]);
  });

  it.each([
    ["MachineID=a\nMachineOf=b.service"],
    ["MachineID=a\nConflicts=b"],
    ["MachineID=a\nGlobal=true"],
    ["MachineID=a\nReplaces=b"],
    ["Global=yes\nMachineOf=b.service"],
    ["Global=1\nReplaces=b"],
    ["Conflicts=a\nReplaces=b"],
    ["Conflicts=b*e\nMachineOf=bar.service"],
    ["Replaces=b*\nMachineOf=bar.service"],
  ])("refuses %j", (lines) => {
    const result = fleet(lines);
    expect(result.diagnostics.map((one) => one.code)).toEqual(["fleet-conflict"]);
    expect(result.unit).toBeUndefined();
  });

  it.each([
    ["Global=ON", true],
    ["Global=t", true],
    ["Global=12", false],
    ["Global=true\nGlobal=no", false],
    ["", false],
  ])("reads %j as %s", (lines, expected) => {
    expect(fleet(lines).unit?.fleet.global).toBe(expected);
  });

  it("prefers MachineID to its old spellings, and takes the first", () => {
    const lines = "X-ConditionMachineBootID=c\nX-ConditionMachineID=b\nMachineID=a\nMachineID=z";
    expect(fleet(lines).unit?.fleet.machineId).toBe("a");
    expect(fleet("X-ConditionMachineBootID=c").unit?.fleet.machineId).toBe("c");
  });

  it("refuses options that it does not know", () => {
    const result = fleet("MachineMetdata=a=b");
    expect(codes(result)).toEqual(["4:1 error unknown-key"]);
    expect(result.diagnostics[0]?.hint).toBe("Did you mean MachineMetadata=?");
  });
});

describe("[X-Flotilla]", () => {
  const text = (port: string) =>
    `[Service]\nExecStart=/x\n[X-Flotilla]\nService=web\nPort=${port}\nProtocol=udp\n`;

  it("expands specifiers", () => {
    expect(load(text("808%i")).unit?.flotilla).toEqual({
      service: "web",
      port: 8081,
      protocol: "udp",
      whenCutOff: "keep",
    });
  });

  it("accepts scheduler options without reading them, as [X-Fleet] does", () => {
    const options = "CPU=250m\nMemory=64M\nTasks=10\nPriority=5\nAffinity=db@*=2\nSpread=rack\n";
    const both = `[Service]\nExecStart=/x\n[X-Fleet]\n${options}[X-Flotilla]\n${options}`;
    const { unit, diagnostics } = load(both);
    expect(diagnostics).toEqual([]);
    expect(unit?.fleet.conflicts).toEqual([]);
  });

  it("keeps [X-Health] keys separate from those of other sections", () => {
    const health = load("[Service]\nExecStart=/x\n[X-Health]\nReadyHTP=80/\nFailures=2\n");
    expect(codes(health)).toEqual(["4:1 error unknown-key"]);
    expect(health.diagnostics[0]?.hint).toBe("Did you mean ReadyHTTP=?");
    expect(codes(load("[Service]\nExecStart=/x\nFailures=2\n"))).toEqual([
      "3:1 warning unknown-key",
    ]);
  });

  it("rejects an invalid port", () => {
    expect(codes(load(text("999%i9")))).toEqual(["5:6 error bad-value"]);
  });
});
