import type {
  BackupFile,
  BackupItemStatus,
  BackupStatus,
  MissingFiles,
  RestoredData,
} from "@flotilla/client";
import type { Renamer } from "../../output/display-names.js";
import { printable } from "../../output/printable.js";
import { table } from "../../output/table.js";
import { ago, bytes, longTime } from "../../output/times.js";

const ADVICE = "To avoid a stop, set x-flotilla: { backup: freeze } on the volume.";

/** What each method does to the containers that use the data. */
const METHODS: Readonly<Record<string, string>> = {
  snapshot: "taken without a stop",
  freeze: "its containers pause briefly",
  stop: "its containers stop briefly",
  dump: "the output of its dump command",
  live: "copied without a pause",
};

/** Returns the name by which a user knows an item. */
function nameOf({ type, name }: BackupItemStatus, rename: Renamer): string {
  return type === "cluster" ? "Flotilla" : printable(rename(name));
}

function effectOf({ type, method, units, reason }: BackupItemStatus): string {
  if (type === "cluster") return "its projects, secrets, and images that no registry has";
  if (method === "none") return `NOT backed up: ${reason}`;
  if (method === "snapshot") return "a snapshot, without a stop";
  if (method === "dump") return "the output of its dump command";
  if (units.length === 0) return "a copy";
  if (method === "live") return "a copy of files that may be changing; it can be inconsistent";
  if (method === "freeze") return `a copy, with a short pause of ${units.join(", ")}`;
  return `a short STOP of ${units.join(", ")}`;
}

function settingsText({ settings, items }: BackupStatus): string {
  if (settings === undefined) return "Backups are off. flotilla backup configure turns them on.\n";
  const {
    repository,
    schedule,
    verifySchedule,
    keep,
    exclude = [],
    paused,
    expiryPaused,
  } = settings;
  const next = items[0]?.nextBackupAt;
  const when = paused
    ? "PAUSED in a trial restore; see flotilla backup resume"
    : next && `next at ${longTime(next)}`;
  return table([
    ["Repository:", printable(repository)],
    ["Schedule:", when ? `${schedule} (${when})` : schedule],
    [
      "Backups kept:",
      Object.entries(keep)
        .map(([rule, count]) => (rule === "last" ? `the last ${count}` : `${count} ${rule}`))
        .join(", "),
    ],
    ["Check for damage:", verifySchedule],
    ...(exclude.length > 0 ? [["Exclude:", printable(exclude.join(", "))]] : []),
    ...(expiryPaused ? [["Expiry:", "PAUSED after a restore; see flotilla backup resume"]] : []),
  ]);
}

/** Describes what each item will get. */
export function planText(status: BackupStatus, rename: Renamer): string {
  const { items } = status;
  const rows = items.map((item) => {
    const { machineName, method, sizeBytes = item.bytes } = item;
    const size = sizeBytes === undefined || method === "none" ? "-" : bytes(sizeBytes);
    return [nameOf(item, rename), machineName || "-", size, rename(effectOf(item))];
  });
  const stops = items.some(({ method, units }) => method === "stop" && units.length > 0);
  const notes = [
    ...(stops ? [ADVICE] : []),
    "Keep a copy of the password elsewhere: nothing can be restored without it.",
    ...(items.some(({ lastBackupAt }) => lastBackupAt !== undefined)
      ? []
      : ["To make the first backup now, run: flotilla backup run"]),
  ];
  return `${settingsText(status)}\n${table([["DATA", "MACHINE", "SIZE", "BACKUP"], ...rows])}\n${notes.join("\n")}\n`;
}

/** Describes the settings and the last backup of each item. */
export function statusText(status: BackupStatus, now: number, rename: Renamer): string {
  const { items, running, verification } = status;
  const since = (time?: number): string =>
    time === undefined ? "never" : `${ago(now - time)} ago`;
  const rows = items.map((item) => [
    nameOf(item, rename),
    item.machineName || "-",
    item.type === "cluster" ? "-" : item.method,
    since(item.lastBackupAt),
    item.bytes === undefined ? "-" : bytes(item.bytes),
    rename(noteOf(item)),
  ]);
  const lines = [
    ...methodLines(items),
    ...exposureLines(items),
    `Last check for damage: ${since(verification.lastVerifiedAt)}`,
    ...(verification.error ? [`The verification FAILED: ${printable(verification.error)}`] : []),
    ...running.map(
      (one) => `In progress: ${one.type}, begun ${since(one.startedAt)} by ${one.machineName}`,
    ),
  ];
  const head = ["DATA", "MACHINE", "METHOD", "LAST BACKUP", "SIZE", "NOTE"];
  return `${settingsText(status)}\n${table([head, ...rows])}\n${lines.join("\n")}\n`;
}

function noteOf({ error, reason = "" }: BackupItemStatus): string {
  return error === undefined ? reason : `FAILED: ${printable(error)}`;
}

/** Explains the methods that the items have. */
function methodLines(items: readonly BackupItemStatus[]): string[] {
  const used = Object.entries(METHODS).filter(([name]) =>
    items.some(({ type, method }) => type !== "cluster" && method === name),
  );
  const text = used.map(([name, effect]) => `${name} (${effect})`).join(", ");
  return text === "" ? [] : [`Methods: ${text}`];
}

/** Names the machines that have both data and its backups. */
function exposureLines(items: readonly BackupItemStatus[]): string[] {
  const exposed = items.filter(({ onSameMachine }) => onSameMachine);
  return [...new Set(exposed.map(({ machineName }) => machineName))].map(
    (name) => `The repository is on ${name} itself, so it would be lost with the data there.`,
  );
}

/** Lists files, one a line. The name of a directory ends with a slash. */
export function filesText(files: readonly BackupFile[]): string {
  const lineOf = ({ path, type, bytes: size, modifiedAt }: BackupFile): string => {
    const shown = (type === "file" ? bytes(size) : "-").padStart(10);
    return `${shown}  ${longTime(modifiedAt)}  ${printable(path)}${type === "directory" ? "/" : ""}\n`;
  };
  return files.map(lineOf).join("");
}

/** Describes a restore, and how to keep or undo it. */
export function restoredText(restored: readonly RestoredData[], rename: Renamer): string {
  const lines = restored.flatMap(
    ({ name, machineName, backup, time, replaced, removal, missing }) => {
      const verb = missing ? "Partly restored" : "Restored";
      const done = [
        `${verb} ${rename(name)} on ${machineName} from backup ${backup} of ${longTime(time)}`,
        ...(missing ? missingLines(missing, machineName) : []),
      ];
      if (replaced === undefined) return done;
      const kept = `  The earlier data is kept as ${replaced}`;
      return [...done, removal === undefined ? kept : `${kept}; ${removal} deletes it`];
    },
  );
  return lines.map((line) => `${printable(line)}\n`).join("");
}

function missingLines({ count, paths, list }: MissingFiles, machineName: string): string[] {
  const lines = [`  Damaged, and not restored (listed in ${list} on ${machineName}):`];
  for (const path of paths) lines.push(`    ${path}`);
  if (count > paths.length) lines.push(`    and ${count - paths.length} more`);
  return lines;
}
