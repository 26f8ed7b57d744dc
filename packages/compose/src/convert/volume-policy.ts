import type { KeyPath } from "../model/project.js";
import type { Mount } from "../model/service.js";
import type { Mapping } from "../model/values.js";
import { fitsVolumeLine } from "../mounts/lines.js";
import { absolute } from "../mounts/local-paths.js";
import { takeBackupSettings } from "./backup-settings.js";
import { type ServiceContext, useAddition } from "./context.js";
import { readMapping } from "./extension.js";

const KEYS = ["snapshots", "standby", "max-loss", "backup", "checkpoint"];

/** Returns the options of VolumePolicy= for the `x-flotilla` section at `path`, and reports its faults. */
function policyOptions({ report }: ServiceContext, section: unknown, path: KeyPath): string[] {
  const read = (value: unknown, known: readonly string[], ...below: string[]): Mapping<unknown> =>
    readMapping(value, known, [...path, ...below], (...problem) => report.refuse(...problem));
  const { snapshots, standby, backup, "max-loss": maxLoss } = read(section, KEYS);
  const ofStandby = isScalar(standby) ? undefined : read(standby, ["max-loss"], "standby");
  const ofBackup = isScalar(backup)
    ? { method: backup }
    : read(backup, ["method", "command", "schedule", "before"], "backup");
  const options: [option: string, value: unknown, ...below: string[]][] = [
    ["snapshots", snapshots, "snapshots"],
    ["standby", ofStandby === undefined ? standby : true, "standby"],
    ["max-loss", ofStandby?.["max-loss"] ?? maxLoss, "max-loss"],
    // `backup: true` is the default.
    ["backup", `${ofBackup["method"]}` === "true" ? undefined : ofBackup["method"], "backup"],
    ["backup-command", ofBackup["command"], "backup", "command"],
    ["backup-schedule", ofBackup["schedule"], "backup", "schedule"],
    ["before", ofBackup["before"], "backup", "before"],
  ];
  return options.flatMap(([option, value, ...below]) => {
    if (!isScalar(value)) report.refuse([...path, ...below], "expected a single value");
    return value === undefined || value === null || !isScalar(value) ? [] : `${option}=${value}`;
  });
}

/** A mount, and the data that it has. */
export interface MountedData {
  /** A volume's name or a host path. */
  readonly volume: string | undefined;
  readonly subpath: string | undefined;
  readonly mount: Mount;
  readonly path: KeyPath;
}

/** The options of one mount's line, and the key that they come from. */
interface Policy extends MountedData {
  readonly options: readonly string[];
  readonly from: KeyPath;
}

/** A line of VolumePolicy=. */
export interface PolicyLine extends Policy {
  /** It follows all other lines, because the unit's model lists its mount after the others. */
  readonly isLate: boolean;
}

/**
 * Reads the `x-flotilla` sections of a service's mounts and of their volumes. If it mounts parts of one
 * volume with different options, each mount gets a line, in the order of the unit's model.
 */
export function policyLines(context: ServiceContext, mounts: readonly MountedData[]): PolicyLine[] {
  const all = mounts.map((one) => readPolicy(context, one));
  const differs = (a: Policy, b: Policy): boolean =>
    a.volume === b.volume && a.subpath !== b.subpath && `${a.options}` !== `${b.options}`;
  const paired = new Set(
    all.flatMap((a) => (all.some((b) => differs(a, b)) ? (a.volume ?? []) : [])),
  );
  if (paired.size > 0 && !useAddition(context, "policy-per-mount")) paired.clear();
  return all.flatMap((policy) => {
    const { volume = "", subpath = "", mount, options } = policy;
    if (options.length === 0 && !paired.has(volume)) return [];
    return { ...policy, isLate: paired.has(volume) && !fitsVolumeLine(mount.target + subpath) };
  });
}

/** Adds a line to the service's unit. */
export function writePolicy({ unit }: ServiceContext, line: PolicyLine): void {
  const { volume, options, path, from } = line;
  if (volume === undefined) {
    unit.refuse([...path, "x-flotilla"], "this mount holds no data to keep", "use a named volume");
  } else unit.wordsOfProject("X-Flotilla.VolumePolicy", [volume, ...options], from);
}

function readPolicy(context: ServiceContext, data: MountedData): Policy {
  const { project, name } = context;
  const { mount, path } = data;
  const key = mount.type === "volume" ? mount.source : undefined;
  const shared = ["volumes", key ?? "", "x-flotilla"];
  const own = ["services", name, ...path, "x-flotilla"];
  const section = key === undefined ? undefined : project.volumes[key]?.["x-flotilla"];
  const ofMount = policyOptions(context, mount["x-flotilla"], own);
  checkPart(context, data, ofMount);
  const stated = [...policyOptions(context, section, shared), ...ofMount];
  // A backup's commands must run in the service, and not in its hook, which has exited.
  const options = isServicesData(context, mount)
    ? stated.filter((option) => !/^(backup|before)/.test(option))
    : stated;
  const policy = { ...data, options, from: ofMount.length > 0 ? own : shared };
  return { ...policy, options: takeBackupSettings(context, policy) };
}

/** Tells whether a `pre_start` hook mounts what its service mounts too. */
function isServicesData({ service: { hook }, mounts }: ServiceContext, mount: Mount): boolean {
  const ofService = (hook && mounts.get(hook.service)) ?? [];
  return ofService.some(([{ source }]) => source === mount.source);
}

/** btrfs takes a snapshot only of a whole volume. */
function checkPart(
  { name, deployed, unit }: ServiceContext,
  { volume, subpath, mount, path }: MountedData,
  options: readonly string[],
): void {
  const wanted = options.find((one) =>
    /^(?:max-loss=|(?:snapshots|standby)=(?!false$|no$|off$|0$))/i.test(one),
  );
  if (!subpath || wanted === undefined) return;
  const at = [...path, "x-flotilla"];
  const message = `${wanted.split("=")[0]} applies to all of volume ${volume}, but this mount is only its ${subpath}`;
  const isDeployed = deployed.get(name)?.mounts.get(absolute(mount.target))?.source === volume;
  if (isDeployed) unit.warn(at, message, "harmless");
  else
    unit.refuse(at, message, "set it for the whole volume, or give this path a volume of its own");
}

function isScalar(value: unknown): boolean {
  return typeof value !== "object" || value === null;
}
