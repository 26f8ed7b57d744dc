import { loadUnit, parseUnitFile, quoteWord, type VolumePolicy } from "@flotilla/units";
import type { KeyPath } from "../model/project.js";
import type { Mount } from "../model/service.js";
import { absolute } from "../mounts/local-paths.js";
import type { ServiceContext } from "./context.js";
import type { BackupSetting } from "./types.js";

/** A mount with the options of its VolumePolicy=, and `before`, as `NAME=VALUE`. */
interface Policy {
  readonly volume: string | undefined;
  readonly subpath: string | undefined;
  readonly mount: Mount;
  readonly options: readonly string[];
  /** The `x-flotilla` section that has them. */
  readonly from: KeyPath;
}

type Setting = Omit<BackupSetting, "target">;

const FREEZE = "backup=freeze";
const UNSUPPORTED = "the method freeze and the command before need flotilla compose up";

/**
 * Moves a mount's backup options into the service's `backups`, where a change restarts nothing. Returns
 * the options that its unit must have.
 */
export function takeBackupSettings(context: ServiceContext, policy: Policy): readonly string[] {
  const { volume, subpath, mount } = policy;
  if (volume === undefined) return policy.options;
  const declared =
    mount.type === "volume" ? context.project.volumes[mount.source ?? ""] : undefined;
  const isExternal = Boolean(declared?.external);
  const capture = captureSetting(context, policy, isExternal);
  const isOverridden = (option: string): boolean =>
    option.startsWith("backup=") && lastValue(policy.options, "backup") === "freeze";
  // VolumePolicy= has no words for these, so only the service's settings can hold them.
  const options = policy.options.filter(
    (one) => !one.startsWith("before=") && one !== FREEZE && !isOverridden(one),
  );
  const isWholeVolume = declared !== undefined && !isExternal && subpath === undefined;
  const moved = isWholeVolume ? movableSetting(context, [volume, ...options]) : undefined;
  const setting = { ...moved, ...capture };
  if (Object.keys(setting).length > 0)
    context.needs.backups.push({ target: absolute(mount.target), ...setting });
  return moved ? options.filter((one) => !one.startsWith("backup")) : options;
}

/** Reads the method `freeze` and the command `before`, and reports their faults. */
function captureSetting(
  { report, options: { backupSettings } }: ServiceContext,
  { options, from }: Policy,
  isExternal: boolean,
): Setting {
  const path = [...from, "backup"];
  const before = lastValue(options, "before");
  const freezes = lastValue(options, "backup") === "freeze";
  if (before === undefined && !freezes) return {};
  if (before?.trim() === "" || before?.includes("\0")) {
    report.refuse([...path, "before"], "expected a command line", "an example is redis-cli save");
  } else if (freezes && lastValue(options, "backup-command") !== undefined) {
    report.refuse([...path, "command"], "only the method dump has one", "did you mean before?");
  } else if (isExternal) {
    const hint = "set them in the project that owns it";
    report.refuse(path, "an external volume takes neither the method freeze nor before", hint);
  } else if (backupSettings === "unsupported") {
    report.warn(path, UNSUPPORTED, "harmless");
    return {};
  }
  return { ...(freezes && { method: "freeze" }), ...(before && { before }) };
}

/** Returns the backup options among the words of a VolumePolicy=, unless they have to stay in the unit. */
function movableSetting(
  { options, deployed, name }: ServiceContext,
  words: readonly string[],
): Setting | undefined {
  if (options.backupSettings !== "service" || !words.some((one) => /^backup.*=/.test(one)))
    return undefined;
  const line = `VolumePolicy=${words.map(quoteWord).join(" ")}`;
  const file = parseUnitFile(`[Service]\nExecStart=/bin/true\n[X-Flotilla]\n${line}\n`);
  const [policy] = loadUnit("policy.service", file).unit?.flotilla.volumePolicies ?? [];
  // The unit reports a bad value with its place. The method `snapshot` changes where the volume is kept.
  if (policy === undefined || policy.backup === "snapshot") return undefined;
  const isSame = (one: VolumePolicy): boolean => JSON.stringify(one) === JSON.stringify(policy);
  if (deployed.get(name)?.policies.some(isSame)) return undefined;
  const { backup: method, backupCommand: command, backupSchedule: schedule } = policy;
  return { ...(method && { method }), ...(command && { command }), ...(schedule && { schedule }) };
}

function lastValue(options: readonly string[], name: string): string | undefined {
  return options.findLast((one) => one.startsWith(`${name}=`))?.slice(name.length + 1);
}
