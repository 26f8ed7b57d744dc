import type { KeyPath } from "../model/project.js";
import type { Mount } from "../model/service.js";
import type { Mapping } from "../model/values.js";
import type { ServiceContext } from "./context.js";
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
    : read(backup, ["method", "command", "schedule"], "backup");
  const options: [option: string, value: unknown, ...below: string[]][] = [
    ["snapshots", snapshots, "snapshots"],
    ["standby", ofStandby === undefined ? standby : true, "standby"],
    ["max-loss", ofStandby?.["max-loss"] ?? maxLoss, "max-loss"],
    // `backup: true` is the default.
    ["backup", `${ofBackup["method"]}` === "true" ? undefined : ofBackup["method"], "backup"],
    ["backup-command", ofBackup["command"], "backup", "command"],
    ["backup-schedule", ofBackup["schedule"], "backup", "schedule"],
  ];
  return options.flatMap(([option, value, ...below]) => {
    if (!isScalar(value)) report.refuse([...path, ...below], "expected a single value");
    return value === undefined || value === null || !isScalar(value) ? [] : `${option}=${value}`;
  });
}

/** Converts the `x-flotilla` sections of a mount and of its volume. `volume` is a name or a host path. */
export function writePolicy(
  context: ServiceContext,
  volume: string | undefined,
  mount: Mount,
  path: KeyPath,
): void {
  const { project, name, unit } = context;
  const key = mount.type === "volume" ? mount.source : undefined;
  const shared = ["volumes", key ?? "", "x-flotilla"];
  const own = ["services", name, ...path, "x-flotilla"];
  const section = key === undefined ? undefined : project.volumes[key]?.["x-flotilla"];
  const ofMount = policyOptions(context, mount["x-flotilla"], own);
  const options = [...policyOptions(context, section, shared), ...ofMount];
  if (options.length === 0) return;
  if (volume === undefined) {
    unit.refuse([...path, "x-flotilla"], "this mount holds no data to keep", "use a named volume");
  } else
    unit.wordsOfProject(
      "X-Flotilla.VolumePolicy",
      [volume, ...options],
      ofMount.length > 0 ? own : shared,
    );
}

function isScalar(value: unknown): boolean {
  return typeof value !== "object" || value === null;
}
