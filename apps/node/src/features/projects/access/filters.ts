import type {
  BackupStatus,
  ClusterEvent,
  ClusterInfo,
  DeploymentFailure,
  DeploymentInfo,
  Diagnosis,
  Explanation,
  IngressAddress,
  IngressInfo,
  MoveResult,
  NetworkInfo,
  PlanResult,
  Reports,
  SecretInfo,
  UnitInfo,
  UnitStatusReport,
  UploadWrites,
  VolumeInfo,
  Warning,
} from "@flotilla/client";
import type { Scope } from "./scope.js";

/** The scheduler's reasons name the units that are in the way. */
export function unit<T extends UnitInfo>(info: T, scope: Scope): T {
  const { unplaced, blockedBy } = info;
  return {
    ...info,
    ...(unplaced !== undefined && { unplaced: scope.conceal(unplaced) }),
    ...(blockedBy !== undefined && { blockedBy: scope.conceal(blockedBy) }),
    ...(!scope.isConfined(info.name) && { unconfined: true }),
  };
}

/** Conceals other units in the `reason` of a rollout, restart, move or event. */
export function reason<T extends { readonly reason: string }>(value: T, scope: Scope): T {
  return { ...value, reason: scope.conceal(value.reason) };
}

/** Conceals other units in a deployment's failures, and in the reasons of unplaced containers. */
export function deployment(info: DeploymentInfo, scope: Scope): DeploymentInfo {
  const conceal = (text: string): string => scope.conceal(text);
  const shown = <T extends { readonly failure?: DeploymentFailure }>(one: T): T => {
    if (one.failure === undefined) return one;
    const { message, hint, details } = one.failure;
    const texts = { ...(hint && { hint: conceal(hint) }), details: details?.map(conceal) ?? [] };
    return { ...one, failure: { ...one.failure, message: conceal(message), ...texts } };
  };
  return {
    ...shown(info),
    services: info.services.map(shown),
    containers: info.containers.map((one) =>
      one.detail ? { ...one, detail: conceal(one.detail) } : one,
    ),
    warnings: info.warnings.map((warning) => conceal(warning) as Warning),
  };
}

/** The commands in hints that a limited caller may not run. */
const FOR_ADMINS = /flotilla (?:machine|backup|move|volume (?:move|promote|snapshot))\b|flotillad/;

function advice(hint: string, scope: Scope): string {
  return `${FOR_ADMINS.test(hint) ? "ask an admin: " : ""}${scope.conceal(hint)}`;
}

export function explanation({ pools: _, ...all }: Explanation, scope: Scope): Explanation {
  const { stays, dataHint, machines, departures } = all;
  return {
    ...reason(all, scope),
    ...(stays && { stays: scope.conceal(stays) }),
    ...(dataHint && { dataHint: advice(dataHint, scope) }),
    machines: machines.map((machine) => ({
      ...machine,
      reasons: machine.reasons.map((text) => scope.conceal(text)),
    })),
    ...(departures && { departures: departures.map((one) => reason(one, scope)) }),
  };
}

export function status(reports: UnitStatusReport[], scope: Scope): UnitStatusReport[] {
  return reports.map((report) => {
    const { time } = scope.ownedSince("unit", report.name);
    return { ...report, journal: report.journal.filter(({ timestamp }) => timestamp >= time) };
  });
}

export function plan(result: PlanResult, scope: Scope): PlanResult {
  const own = <T extends { unit: string; reason: string }>(all: readonly T[]): T[] =>
    all.flatMap((one) =>
      scope.hasUnit(one.unit) || scope.isFree("unit", one.unit) ? reason(one, scope) : [],
    );
  const { revision, units, moves, waiting, sideEffects = [] } = result;
  const effects = sideEffects
    .filter((effect) => effect.unit !== undefined && scope.hasUnit(effect.unit))
    .map((effect) => ({ ...effect, text: scope.conceal(effect.text) }));
  const shown = { revision, units, moves: own(moves), waiting: own(waiting) };
  return effects.length > 0 ? { ...shown, sideEffects: effects } : shown;
}

/** Drops every event that is not about a machine or one of the project's units or volumes. */
export function event(one: ClusterEvent, scope: Scope): ClusterEvent | undefined {
  if (one.type === "ready" || one.type.startsWith("machine-")) return one;
  const subject =
    "unit" in one
      ? (["unit", one.unit] as const)
      : "volume" in one && (["volume", one.volume] as const);
  if (!subject) return undefined;
  const [kind, name] = subject;
  if (!scope.owns(kind, name) || one.revision < scope.ownedSince(kind, name).revision) {
    return undefined;
  }
  return "reason" in one && one.reason ? { ...one, reason: scope.conceal(one.reason) } : one;
}

export function cluster(info: ClusterInfo): ClusterInfo {
  return { ...info, store: { kind: info.store.kind, endpoints: [], members: [] } };
}

/** Keeps each machine's size and load, and the usage of the project's units. */
export function reports({ reports: all, silent }: Reports, scope: Scope): Reports {
  return {
    reports: all.map((report) => {
      const { machine, name, version, clockAheadMs, cpus, load, memory, cgroups, store } = report;
      return {
        machine,
        name,
        version,
        clockAheadMs,
        cpus,
        load,
        memory,
        cgroups,
        store,
        disk: { ...report.disk, path: "" },
        unreachable: [],
        certificates: [],
        units: report.units.filter((usage) => scope.hasUnit(usage.unit)),
      };
    }),
    silent,
  };
}

/** Keeps the findings about the project's units and volumes, without their links to others. */
export function diagnosis({ findings, machinesChecked }: Diagnosis, scope: Scope): Diagnosis {
  // A machine's name can equal the stem of a unit's name.
  const isOwn = (where: string): boolean =>
    where === `project ${scope.project}` ||
    (where.includes(".") && scope.hasUnit(where)) ||
    scope.owns("volume", where);
  const own = findings.filter(({ where }) => isOwn(where));
  const ids = new Set(own.map(({ id }) => id));
  return {
    findings: own.map(({ severity, code, where, subject, what, hint, id, cause }) => ({
      severity,
      code,
      where,
      ...(subject && { subject }),
      what: scope.conceal(what),
      hint: advice(hint, scope),
      ...(id && { id }),
      ...(cause && ids.has(cause) && { cause }),
    })),
    machinesChecked,
  };
}

export function volumes(all: VolumeInfo[], scope: Scope): VolumeInfo[] {
  return all
    .filter(({ name, anonymous, units }) =>
      anonymous ? units.every(scope.hasUnit) : scope.mayUse("volume", name),
    )
    .map((volume) => ({ ...volume, units: volume.units.filter(scope.hasUnit) }));
}

export function uploadWrites(all: UploadWrites[], scope: Scope): UploadWrites[] {
  return all.filter(({ unit }) => unit !== undefined && scope.hasUnit(unit));
}

/** Keeps the schedule and the project's own data. restic's errors can name the repository or other data. */
export function backups(
  { settings, trial, items, running }: BackupStatus,
  scope: Scope,
): BackupStatus {
  const own = items.flatMap(({ lastBackupAt, bytes, error, ...item }) => {
    const { type, units } = item;
    // A part of a volume is named VOLUME/SUBPATH.
    const [name = ""] = item.name.split("/");
    const isNamed = type === "volume" && scope.owns("volume", name);
    if (!isNamed && !(units.some(scope.hasUnit) && scope.hasAnonymousVolume(name))) return [];
    // Results are kept by name, so an older one is of another owner's volume.
    const since = isNamed
      ? scope.ownedSince("volume", name)
      : scope.ownedSince("unit", units[0] ?? "");
    const isOwn = lastBackupAt !== undefined && lastBackupAt >= since.time;
    return {
      ...item,
      units: units.filter(scope.hasUnit),
      ...(isOwn && { lastBackupAt, bytes: bytes ?? 0 }),
      ...(error !== undefined && { error: "an admin can see the cause" }),
    };
  });
  const shown = settings && { settings: { ...settings, repository: "(hidden)", exclude: [] } };
  const ongoing = running.filter(({ type }) => type === "backup");
  return { ...shown, ...(trial && { trial }), items: own, running: ongoing, verification: {} };
}

export function move(result: MoveResult, scope: Scope): MoveResult {
  return { ...result, units: result.units.filter(scope.hasUnit) };
}

/** A shared secret or config file also has users in other projects. */
export function secret<T extends SecretInfo>(info: T, scope: Scope): T {
  const { units, outdated } = info;
  return { ...info, units: units.filter(scope.hasUnit), outdated: outdated.filter(scope.hasUnit) };
}

export function secrets(kind: "secret" | "config") {
  return (all: SecretInfo[], scope: Scope): SecretInfo[] =>
    all.filter(({ name }) => scope.mayUse(kind, name)).map((info) => secret(info, scope));
}

export function network(info: NetworkInfo, scope: Scope): NetworkInfo {
  return {
    ...info,
    attachments: info.attachments.filter((attachment) => scope.hasUnit(attachment.unit)),
    services: info.services.filter((service) => scope.mayUse("network", service.network)),
    networks: (info.networks ?? []).filter(({ name }) => scope.mayUse("network", name)),
  };
}

export function ingress({ routes, proxies, internalCa }: IngressInfo, scope: Scope): IngressInfo {
  return {
    routes: routes
      .filter(({ owners }) => owners.some(scope.hasUnit))
      .map((route) => ({
        ...route,
        owners: route.owners.filter(scope.hasUnit),
        backends: route.backends.filter((backend) => scope.hasUnit(backend.unit)),
      })),
    // Caddy's other errors can quote any host name.
    proxies: proxies.map((proxy) => {
      const { machine, http, https, errorCode, loading } = proxy;
      const shown = { machine, http, https, ...(loading && { loading }) };
      return errorCode === "ingress-port-taken" ? proxy : shown;
    }),
    acme: {},
    ...(internalCa && { internalCa }),
  };
}

/** A project needs the addresses for its DNS records, but not the admin's commands. */
export function addresses(all: IngressAddress[]): IngressAddress[] {
  return all.map(({ address, state }) => ({ address, state, candidates: [] }));
}
