import type { ClusterInfo } from "../api/cluster.js";
import type { Finding, KnownFinding } from "../api/doctor.js";
import type { MachineReport, Reports } from "../api/reports.js";
import { machineDown } from "./causes.js";
import { SET_CLOCKS } from "./clocks.js";
import type { FindingCode } from "./codes.js";
import { counted } from "./counted.js";

/** Free fractions of the disk. */
const DISK_WARNING = 0.1;
const DISK_ERROR = 0.02;
const DAY_MS = 86_400_000;
const CERTIFICATE_WARNING_DAYS = 30;
const CERTIFICATE_ERROR_DAYS = 3;

type Problem = Omit<KnownFinding, "where">;

interface MachineContext {
  readonly cluster: ClusterInfo;
  /** Client URLs of store members that are already reported as down. */
  readonly downUrls: readonly string[];
  readonly now: number;
}

/** Checks one machine's report. */
export function machineFindings(report: MachineReport, context: MachineContext): Finding[] {
  const problems = [
    ...resourceProblems(report),
    ...certificateProblems(report, context.now),
    ...storeProblems(report, context.downUrls),
    ...settingProblems(report),
  ];
  return [
    ...problems.map((problem) => ({ ...problem, where: report.name })),
    ...(report.findings ?? []),
  ];
}

/** Checks the disk that holds a machine's data directory. */
export function diskFindings({ name, disk }: Pick<MachineReport, "name" | "disk">): KnownFinding[] {
  if (!(disk.freeBytes / disk.totalBytes < DISK_WARNING)) return [];
  const isFull = isDiskFull({ disk });
  const codes: FindingCode[] = [
    "store-unreachable",
    "store-write-refused",
    "network-failed",
    "check-failed",
  ];
  return [
    {
      severity: isFull ? "error" : "warning",
      code: "disk-full",
      where: name,
      what: `only ${Math.floor(disk.freeBytes / 2 ** 20)} MiB are free at ${disk.path}; with a full disk, the machine can store no change`,
      hint: "free some space there, for example with flotilla image prune",
      ...(isFull && { explains: [machineDown(name), { codes, where: name }] }),
    },
  ];
}

/** Tells whether a machine's disk is so full that writes fail. */
export function isDiskFull({ disk }: Pick<MachineReport, "disk">): boolean {
  return disk.freeBytes / disk.totalBytes < DISK_ERROR;
}

/** Describes a machine that holds its lease but sent no report. */
export function silentMachine({
  name,
  reason,
  isStarting,
}: Reports["silent"][number]): KnownFinding {
  if (isStarting) {
    const what = "is starting, and has not loaded the cluster state yet";
    const hint = "wait; if this lasts, read its log and check that it can reach the managers";
    return { severity: "error", code: "machine-unreachable", where: name, what, hint };
  }
  const hint = /clock/.test(reason)
    ? SET_CLOCKS
    : /certificate/.test(reason)
      ? "check the machines' clocks; if they are right, renew its certificate or the CA's, and send SIGHUP to flotillad there"
      : "check that flotillad is running there and that the other machines can reach its API port";
  const what = `does not answer: ${reason.replace(`${name}: `, "")}`;
  return { severity: "error", code: "machine-unreachable", where: name, what, hint };
}

/** Reports a cluster whose machines run different versions. */
export function versionFindings(reports: readonly MachineReport[]): KnownFinding[] {
  const all = [...new Set(reports.map(({ version }) => version))].sort();
  // A machine that was installed by hand does not know its build's digest, which follows the "+".
  const versions = all.filter((version) => !all.some((other) => other.startsWith(`${version}+`)));
  if (versions.length < 2) return [];
  const what = `machines run different versions: ${versions.join(", ")}`;
  const hint = "upgrade the older machines one at a time";
  return [{ severity: "warning", code: "mixed-versions", where: "cluster", what, hint }];
}

const USE_CGROUP_V2 =
  "run flotillad as root on a machine with cgroup v2 (systemd.unified_cgroup_hierarchy=1)";
const ENABLE_MEMORY =
  "add cgroup_enable=memory to the kernel's command line (/boot/firmware/cmdline.txt on a Raspberry Pi), and reboot";

function* resourceProblems({ cgroups }: MachineReport): Generator<Problem> {
  const missing = ["cpu", "memory", "pids"].filter((name) => !cgroups.includes(name));
  const lacksOnlyMemory = missing.length === 1 && missing[0] === "memory";
  if (missing.length > 0) {
    yield {
      severity: "warning",
      code: "cgroups-missing",
      what: `resource limits have no effect, because cgroup controllers are missing: ${missing.join(", ")}`,
      hint: lacksOnlyMemory ? ENABLE_MEMORY : USE_CGROUP_V2,
    };
  }
}

function* certificateProblems({ certificates }: MachineReport, now: number): Generator<Problem> {
  for (const { file, expiresAt, renewBy } of certificates) {
    const days = Math.floor((expiresAt - now) / DAY_MS);
    if (renewBy === undefined ? days >= CERTIFICATE_WARNING_DAYS : now < renewBy) continue;
    yield {
      severity: days < CERTIFICATE_ERROR_DAYS ? "error" : "warning",
      code: "certificate-expiry",
      key: file,
      what: `${file} ${days < 0 ? `has expired, if today is ${new Date(now).toISOString().slice(0, 10)}` : `expires in ${counted(days, "day")}`}`,
      hint:
        renewBy === undefined
          ? "replace the file and send SIGHUP to flotillad"
          : "automatic renewal is overdue: check the machine's log, and that it reaches a manager's API",
    };
  }
}

function* storeProblems(report: MachineReport, downUrls: readonly string[]): Generator<Problem> {
  if (!report.store) {
    yield {
      severity: "error",
      code: "store-unreachable",
      what: "gets no answer from the store",
      hint: "check that a majority of the store's members is up and reachable from this machine",
    };
  }
  for (const url of report.unreachable.filter((each) => !downUrls.includes(each))) {
    yield {
      severity: "warning",
      code: "store-member-unreachable",
      key: url,
      what: `cannot connect to the store at ${url}`,
      hint: "open the port between the machines, or correct that member's --advertise-client",
    };
  }
}

function* settingProblems(report: MachineReport): Generator<Problem> {
  for (const { open, problem, hint } of report.exposedListeners ?? []) {
    yield { severity: open ? "error" : "warning", code: "exposed-listener", what: problem, hint };
  }
  for (const { name, suggestion } of report.unknownVariables ?? []) {
    yield {
      severity: "warning",
      code: "unknown-variable",
      key: name,
      what: `${name} is not a setting of flotillad and has no effect`,
      hint: suggestion === undefined ? "remove it" : `did you mean ${suggestion}?`,
    };
  }
}
