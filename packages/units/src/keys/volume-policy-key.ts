import { fromCron, fromWordAndTime } from "../calendar/cron.js";
import { parseCalendar } from "../calendar/parse.js";
import { isVolumeName } from "../container/volumes.js";
import { UnitsError } from "../errors.js";
import { closest } from "../values/closest.js";
import { parseBoolean } from "../values/scalars.js";
import { parseTimeSpan } from "../values/time-span.js";
import { place, readWords } from "./list-types.js";
import type { ValueType } from "./value-type.js";

/** How the cluster protects one volume of a unit. */
export interface VolumePolicy {
  /** The name of a volume, or the absolute source of a bind mount. */
  readonly volume: string;
  /** The volume is kept on btrfs. A standby and `backup=snapshot` imply it. */
  readonly snapshots: boolean;
  /** A second machine has a recent copy, and takes over by itself if it lags by at most `maxLossMs`. */
  readonly standby?: { readonly maxLossMs: number };
  /** How a backup gets a consistent copy. `none` excludes the volume. */
  readonly backup?: "none" | "snapshot" | "dump" | "stop" | "live";
  /** For `/bin/sh -c` in the container. Its output is the backup. */
  readonly backupCommand?: string;
  /** A calendar expression that replaces the cluster's schedule. */
  readonly backupSchedule?: string;
}

const OPTIONS = ["snapshots", "standby", "max-loss", "backup", "backup-command", "backup-schedule"];
const METHODS = ["none", "snapshot", "dump", "stop", "live"] as const;
const DEFAULT_MAX_LOSS_MS = 10_000;
/** Snapshots are shipped every few seconds, so a standby could never meet a smaller limit. */
const MIN_MAX_LOSS_MS = 5_000;
/** The whole cluster reads the policy, so a machine's specifiers cannot be part of it. */
const SPECIFIERS = "nNpPiIjJ";

/** `VolumePolicy=` in [X-Flotilla]: one volume per line. */
export const volumePolicies: ValueType<readonly VolumePolicy[]> = {
  name: "volume and options",
  empty: "reset",
  list: true,
  read(value, context) {
    const texts: string[] = [];
    for (const word of readWords(value, context, undefined, { severity: "error" })) {
      const where = { ...place(word), allowed: SPECIFIERS, severity: "error" } as const;
      const text = context.expand(word.text, where);
      if (text === undefined) return undefined;
      texts.push(text);
    }
    try {
      return [readPolicy(texts)];
    } catch (error) {
      if (!(error instanceof Invalid)) throw error;
      return context.report({ message: error.message, hint: error.hint, severity: "error" });
    }
  },
};

/** Interprets the words of a `VolumePolicy=` line. Returns undefined if they are invalid. */
export function readVolumePolicy(words: readonly string[]): VolumePolicy | undefined {
  try {
    return readPolicy(words);
  } catch (error) {
    if (!(error instanceof Invalid)) throw error;
    return undefined;
  }
}

class Invalid extends Error {
  readonly hint: string;

  constructor(message: string, hint: string) {
    super(message);
    this.hint = hint;
  }
}

function readPolicy([given = "", ...words]: readonly string[]): VolumePolicy {
  const volume = given.startsWith("/") ? given : given.replace(/\.volume$/, "");
  if (!volume.startsWith("/") && !isVolumeName(volume)) {
    const hint = "Start with a volume's name or a bind mount's source, as in data snapshots=yes.";
    throw new Invalid(`${JSON.stringify(given)} is not a volume.`, hint);
  }
  const options = new Map(words.map(readOption));
  const standby = readStandby(options);
  const backup = readBackup(options);
  const isImplied = standby !== undefined || backup.backup === "snapshot";
  const snapshots = readFlag(options, "snapshots") ?? isImplied;
  if (isImplied && !snapshots) {
    throw new Invalid("A standby and a snapshot backup need snapshots.", "Turn snapshots on.");
  }
  if (snapshots && volume.startsWith("/")) {
    throw new Invalid("A path of the machine cannot have snapshots.", "Use a named volume.");
  }
  return { volume, snapshots, ...(standby && { standby }), ...backup };
}

function readOption(word: string): [string, string] {
  const [, key = word, value] = /^([^=]*)=(.*)$/s.exec(word) ?? [];
  if (!OPTIONS.includes(key)) {
    const similar = closest(key, OPTIONS);
    const hint = similar ? `Did you mean ${similar}?` : `The options are ${OPTIONS.join(", ")}.`;
    throw new Invalid(`Unknown option ${JSON.stringify(key)}.`, hint);
  }
  if (!value) throw new Invalid(`${key} has no value.`, `Write ${key}=VALUE.`);
  return [key, value];
}

function readFlag(options: ReadonlyMap<string, string>, key: string): boolean | undefined {
  const text = options.get(key);
  const flag = text === undefined ? undefined : parseBoolean(text);
  if (text === undefined || flag !== undefined) return flag;
  throw new Invalid(`${JSON.stringify(text)} is not a value of ${key}.`, "Write true or false.");
}

function readStandby(options: ReadonlyMap<string, string>): VolumePolicy["standby"] {
  const text = options.get("max-loss");
  if (!(readFlag(options, "standby") ?? text !== undefined)) return undefined;
  const maxLossMs = text === undefined ? DEFAULT_MAX_LOSS_MS : orUndefined(parseTimeSpan, text);
  if (maxLossMs !== undefined && maxLossMs >= MIN_MAX_LOSS_MS && Number.isFinite(maxLossMs)) {
    return { maxLossMs };
  }
  const hint = `Write a time of at least ${MIN_MAX_LOSS_MS / 1_000}s, such as 10s or 5min.`;
  throw new Invalid(`${JSON.stringify(text)} is not a value of max-loss.`, hint);
}

function readBackup(options: ReadonlyMap<string, string>): Partial<VolumePolicy> {
  const command = options.get("backup-command");
  const given = options.get("backup") ?? (command && "dump");
  const backup = given && parseBoolean(given) === false ? "none" : METHODS.find((m) => m === given);
  if (given !== undefined && backup === undefined) {
    const hint = `The methods are ${METHODS.join(", ")}.`;
    throw new Invalid(`${JSON.stringify(given)} is not a backup method.`, hint);
  }
  if ((backup === "dump") !== (command !== undefined)) {
    const hint = "Give the method dump a command that prints the data, such as pg_dumpall.";
    throw new Invalid("The backup method dump and a backup command need each other.", hint);
  }
  const schedule = options.get("backup-schedule");
  const calendar = schedule && (fromCron(schedule) ?? fromWordAndTime(schedule) ?? schedule);
  if (calendar && orUndefined(parseCalendar, calendar) === undefined) {
    const hint = 'Write a calendar time, such as hourly or "Mon 02:30", or five cron fields.';
    throw new Invalid(`${JSON.stringify(schedule)} is not a valid schedule.`, hint);
  }
  return {
    ...(backup && { backup }),
    ...(command && { backupCommand: command }),
    ...(calendar && { backupSchedule: calendar }),
  };
}

function orUndefined<T>(parse: (text: string) => T, text: string): T | undefined {
  try {
    return parse(text);
  } catch (error) {
    if (!UnitsError.is(error)) throw error;
    return undefined;
  }
}
