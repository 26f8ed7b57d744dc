import type {
  ClusterInfo,
  MachineReport,
  Reports,
  UnitInfo,
  UnitStateInfo,
} from "@flotilla/client";
import type { Command } from "commander";
import type { Context } from "../context.js";
import { Exit } from "../errors.js";
import { formatOption } from "../output/format-option.js";
import { bytes } from "../output/times.js";

/** Something that is not as it should be, and what to do about it. */
export interface Finding {
  readonly severity: "error" | "warning";
  /** A machine's or unit's name, or "cluster". */
  readonly where: string;
  readonly what: string;
  readonly mend: string;
}

/** Signatures between nodes bear minutes; logs and timers want less. */
const CLOCK_WARNING_MS = 500;
const CLOCK_ERROR_MS = 60_000;
const DISK_WARNING = 0.1;
const DISK_ERROR = 0.02;
const DAY_MS = 86_400_000;
const CERTIFICATE_WARNING_DAYS = 30;
const CERTIFICATE_ERROR_DAYS = 3;
const SET_CLOCKS = "timedatectl set-ntp true, on all machines";
/** Units that are named; the rest is counted. */
const UNITS_MAX = 10;

/** `flotilla doctor`: what is wrong with the cluster, each finding with its mend. */
export function addDoctor(program: Command, context: (command: Command) => Context): void {
  program
    .command("doctor")
    .description(
      "look for what is wrong: units, store, clocks, disks, certificates, open ports, cgroups, versions",
    )
    .addOption(formatOption())
    .action(async (_: unknown, command: Command) => {
      const { api, output, paint } = context(command);
      const [cluster, reports, units, states] = await Promise.all([
        api.cluster(),
        api.reports(),
        api.units(),
        api.states(),
      ]);
      const findings = diagnose(cluster, reports, { units, states });
      await output.show(findings, (all) => {
        const lines = all.map(({ severity, where, what, mend }) => {
          const sign = paint(severity === "error" ? "red" : "yellow", severity);
          return `${sign}: ${where}: ${what}\n  mend: ${mend}\n`;
        });
        const count = all.length === 0 ? "nothing is wrong" : counted(all.length, "finding");
        const machines = counted(reports.reports.length, "machine");
        return `${lines.join("")}${machines} looked at: ${count}\n`;
      });
      if (findings.some(({ severity }) => severity === "error")) throw new Exit(1);
    });
}

/** Everything that speaks against the cluster, errors first. */
export function diagnose(
  cluster: ClusterInfo,
  { reports, silent }: Reports,
  { units, states }: Units = { units: [], states: [] },
): Finding[] {
  const gone = goneMembers(cluster, { reports, silent });
  const goneUrls = gone.flatMap(({ clientUrls }) => clientUrls);
  const goneVoters = gone.filter(({ learner }) => learner !== true).length;
  const findings = [
    ...ofCluster(cluster),
    ...gone.map((member) => ofGoneMember(member.name, goneVoters, cluster)),
    ...silent.map(({ name, reason }) => ({
      severity: "error" as const,
      where: name,
      what: `does not answer: ${reason.replace(`${name}: `, "")}`,
      mend: mendOfSilent(reason),
    })),
    ...reports.flatMap((report) => ofMachine(report, goneUrls)),
    ...reports.flatMap((report) => ofSecurity(report, cluster)),
    ...ofVersions(reports),
    ...ofUnits(units, states, reports),
  ];
  return findings.sort((a, b) => a.severity.localeCompare(b.severity));
}

function mendOfSilent(reason: string): string {
  if (/clock/.test(reason)) return SET_CLOCKS;
  return /certificate/.test(reason)
    ? "renew its certificate, or the authority's, and send flotillad SIGHUP there"
    : "is flotillad running there, and its API's port open to the other machines?";
}

function ofCluster({ store, engine }: ClusterInfo): Finding[] {
  const findings: Finding[] = [];
  const where = "cluster";
  if (store.kind === "embedded" && store.leader === undefined) {
    findings.push({
      severity: "error",
      where,
      what: "the store has no leader: nothing can be changed",
      mend: "bring a majority of its members back; where they are lost for good, --force-new-cluster",
    });
  }
  if (engine === undefined) {
    findings.push({
      severity: "error",
      where,
      what: "no engine leads: units get no machine",
      mend: "does any node run without --engine=false, and reach the store?",
    });
  }
  const members = store.members.filter(({ learner }) => learner !== true).length;
  if (members === 2) {
    findings.push({
      severity: "warning",
      where,
      what: "the store has 2 members that vote: losing either one stops it",
      mend: "add a third manager, or go back to one with flotilla machine demote",
    });
  } else if (members > 0 && members % 2 === 0) {
    findings.push({
      severity: "warning",
      where,
      what: `the store has ${members} members, which survive no more losses than ${members - 1} do`,
      mend: "have 3 or 5",
    });
  }
  return findings;
}

type StoreMember = ClusterInfo["store"]["members"][number];

/**
 * Members of the store that are down, and not just the network between two machines: no machine reaches them, or
 * their flotillad hangs, which takes connections and is no machine of the cluster any more. One that has never
 * started has no name yet.
 */
function goneMembers(
  { store }: ClusterInfo,
  { reports, silent }: Pick<Reports, "reports" | "silent">,
): StoreMember[] {
  const machines = [...reports, ...silent].map(({ name }) => name);
  return store.members.filter(({ name, clientUrls }) => {
    if (name === "") return true;
    if (clientUrls.length === 0 || reports.length === 0) return false;
    const hangs = store.kind === "embedded" && !machines.includes(name);
    return (
      hangs ||
      reports.every(({ unreachable }) => clientUrls.every((url) => unreachable.includes(url)))
    );
  });
}

function ofGoneMember(name: string, gone: number, { store }: ClusterInfo): Finding {
  const members = store.members.filter(({ learner }) => learner !== true).length;
  const spare = members - gone - (Math.floor(members / 2) + 1);
  const left =
    spare > 0
      ? `${counted(spare, "more loss", "more losses")} can be borne`
      : "one more stops the store";
  if (name === "") {
    return {
      severity: "warning",
      where: "cluster",
      what: `a member of the store has not started yet; ${left}`,
      mend: "flotilla member list has its address: start flotillad there, or see what its log says",
    };
  }
  return {
    severity: "warning",
    where: name,
    what: `this member of the store does not answer; ${left}`,
    mend: "start flotillad there. If the machine is lost, run flotilla machine remove (with your own certificates: flotilla member remove) and add another",
  };
}

/** What the cluster wants, and how it is. */
interface Units {
  readonly units: readonly UnitInfo[];
  readonly states: readonly UnitStateInfo[];
}

function ofUnits(
  units: readonly UnitInfo[],
  states: readonly UnitStateInfo[],
  reports: readonly MachineReport[],
): Finding[] {
  const nameOf = (id: string): string =>
    reports.find(({ machine }) => machine === id)?.name ?? id.slice(0, 8);
  const severity = "warning";
  const findings: Finding[] = [
    ...units.flatMap(({ name: where, unplaced }) => {
      if (unplaced === undefined) return [];
      const what = `waits for a machine: ${unplaced}`;
      return [{ severity, where, what, mend: `flotilla explain ${where}` } as const];
    }),
    ...states.flatMap(({ name: where, machine, active, sub, restarts, notStarted }) => {
      const again =
        sub === "auto-restart" ? `, and is started again: ${restarts} times so far` : "";
      const isDown = active === "inactive" && notStarted !== undefined;
      if (active !== "failed" && again === "" && !isDown) return [];
      const what = `${isDown ? "could not be started" : "failed"} on ${nameOf(machine)}${again}`;
      return [{ severity, where, what, mend: `flotilla status ${where}` } as const];
    }),
    ...states.flatMap(({ name: where, machine, active, health }) => {
      if (active !== "active" || health !== "unhealthy") return [];
      const what = `is unhealthy on ${nameOf(machine)}`;
      return [{ severity, where, what, mend: `flotilla status ${where}` } as const];
    }),
  ];
  const more = findings.length - UNITS_MAX;
  if (more <= 0) return findings;
  const what = `${counted(more, "more unit")} failed or wait for a machine`;
  const rest = {
    severity,
    where: "cluster",
    what,
    mend: "flotilla list-units, list-unit-files",
  } as const;
  return [...findings.slice(0, UNITS_MAX), rest];
}

function counted(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}

function ofMachine(report: MachineReport, goneUrls: readonly string[]): Finding[] {
  const { name: where, clockAheadMs, disk, cgroups, store, unreachable } = report;
  const findings: Finding[] = [];
  const off = Math.abs(clockAheadMs);
  if (off > CLOCK_WARNING_MS) {
    findings.push({
      severity: off > CLOCK_ERROR_MS ? "error" : "warning",
      where,
      what: `its clock is ${off / 1_000} s ${clockAheadMs > 0 ? "ahead" : "behind"}`,
      mend: SET_CLOCKS,
    });
  }
  const free = disk.freeBytes / disk.totalBytes;
  if (free < DISK_WARNING) {
    findings.push({
      severity: free < DISK_ERROR ? "error" : "warning",
      where,
      what: `${bytes(disk.freeBytes)} are free at ${disk.path}; a machine whose store cannot write is cut off`,
      mend: "make room there, or move --data-dir to a larger disk",
    });
  }
  for (const { file, expiresAt, renewBy } of report.certificates) {
    const days = Math.floor((expiresAt - Date.now()) / DAY_MS);
    if (renewBy === undefined ? days >= CERTIFICATE_WARNING_DAYS : Date.now() < renewBy) continue;
    findings.push({
      severity: days < CERTIFICATE_ERROR_DAYS ? "error" : "warning",
      where,
      what: `${file} ${days < 0 ? "has expired" : `expires in ${counted(days, "day")}`}`,
      mend:
        renewBy === undefined
          ? "put a new one in its place, and send flotillad SIGHUP"
          : "it should have renewed itself: check its log, and that it reaches a manager's API",
    });
  }
  const missing = ["cpu", "memory", "pids"].filter((name) => !cgroups.includes(name));
  if (missing.length > 0) {
    findings.push({
      severity: "warning",
      where,
      what: `units cannot be limited in ${missing.join(", ")}`,
      mend: "run flotillad as root on a machine with cgroup v2 (systemd.unified_cgroup_hierarchy=1)",
    });
  }
  if (!store) {
    findings.push({
      severity: "error",
      where,
      what: "the store does not answer it",
      mend: "is a majority of the store's members up, and reachable from there?",
    });
  }
  for (const url of unreachable.filter((each) => !goneUrls.includes(each))) {
    findings.push({
      severity: "warning",
      where,
      what: `cannot connect to the store at ${url}`,
      mend: "open the port between the machines, or correct that member's --advertise-client",
    });
  }
  return findings;
}

function ofSecurity(report: MachineReport, { store }: ClusterInfo): Finding[] {
  const { name: where, unknownVariables = [] } = report;
  // An older daemon does not report its listeners, but a plain client URL gives one away.
  const plainUrls = store.members
    .flatMap(({ name, clientUrls }) => (name === where ? clientUrls : []))
    .filter((url) => /^http:\/\/(?!127\.|localhost:|\[::1\])/.test(url));
  const listeners =
    report.exposedListeners ??
    plainUrls.map((url) => ({
      open: true,
      problem: `the store at ${url} is open to the network without authentication`,
      hint: "set --cert-file, --key-file and --trusted-ca-file",
    }));
  return [
    ...listeners.map(
      ({ open, problem, hint }): Finding => ({
        severity: open ? "error" : "warning",
        where,
        what: problem,
        mend: hint,
      }),
    ),
    ...unknownVariables.map(
      ({ name, suggestion }): Finding => ({
        severity: "warning",
        where,
        what: `${name} is not a setting of flotillad and has no effect`,
        mend: suggestion === undefined ? "remove it" : `did you mean ${suggestion}?`,
      }),
    ),
  ];
}

function ofVersions(reports: readonly MachineReport[]): Finding[] {
  const versions = [...new Set(reports.map(({ version }) => version))].sort();
  if (versions.length < 2) return [];
  const what = `machines run different versions: ${versions.join(", ")}`;
  const mend = "update them one by one; flotilla drain moves a machine's units away before";
  return [{ severity: "warning", where: "cluster", what, mend }];
}
