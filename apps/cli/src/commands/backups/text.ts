import type {
  BackupFile,
  BackupItemStatus,
  BackupStatus,
  MissingFiles,
  RestoredData,
} from "@flotilla/client";
import { printable } from "../../output/printable.js";
import { table } from "../../output/table.js";
import { ago, bytes, longTime } from "../../output/times.js";

const ADVICE =
  "To avoid a stop, give the volume x-flotilla: { backup: freeze }, snapshots, or a dump command.\n" +
  "In a unit's [X-Flotilla], set VolumePolicy=VOLUME snapshots=yes or backup-command=COMMAND.";

function effectOf({ type, method, units, reason }: BackupItemStatus): string {
  if (type === "cluster") return "the store, the cluster key, and images that no registry has";
  if (method === "none") return `NOT backed up: ${reason}`;
  if (method === "snapshot") return "a snapshot, without a stop";
  if (method === "dump") return "the output of its dump command";
  if (units.length === 0) return "a copy; no unit writes to it";
  if (method === "live") return "a copy of files that may be changing; it can be inconsistent";
  if (method === "freeze") return `a copy; ${units.join(", ")} frozen for the last changes`;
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
      "Keep:",
      Object.entries(keep)
        .map(([rule, count]) => (rule === "last" ? `the last ${count}` : `${count} ${rule}`))
        .join(", "),
    ],
    ["Verify:", verifySchedule],
    ...(exclude.length > 0 ? [["Exclude:", printable(exclude.join(", "))]] : []),
    ...(expiryPaused ? [["Expiry:", "PAUSED after a restore; see flotilla backup resume"]] : []),
  ]);
}

/** Describes what each item will get. */
export function planText(status: BackupStatus): string {
  const { items } = status;
  const rows = items.map((item) => {
    const { name, machineName, method, sizeBytes = item.bytes } = item;
    const size = sizeBytes === undefined || method === "none" ? "-" : bytes(sizeBytes);
    return [printable(name), machineName || "-", size, effectOf(item)];
  });
  const stops = items.some(({ method, units }) => method === "stop" && units.length > 0);
  const notes = [
    ...(stops ? [ADVICE] : []),
    "Keep the password outside the cluster: nothing can be restored without it.",
    ...(items.some(({ lastBackupAt }) => lastBackupAt !== undefined)
      ? []
      : [
          "flotilla backup configure --exclude PATH leaves data out.",
          "flotilla backup run makes the first backup now.",
        ]),
  ];
  return `${settingsText(status)}\n${table([["DATA", "MACHINE", "SIZE", "BACKUP"], ...rows])}\n${notes.join("\n")}\n`;
}

/** Describes the settings and the last backup of each item. */
export function statusText(status: BackupStatus, now: number): string {
  const { items, running, verification } = status;
  const since = (time?: number): string =>
    time === undefined ? "never" : `${ago(now - time)} ago`;
  const rows = items.map((item) => [
    printable(item.name),
    item.machineName || "-",
    item.method,
    since(item.lastBackupAt),
    item.bytes === undefined ? "-" : bytes(item.bytes),
    noteOf(item),
  ]);
  const lines = [
    `Last verified: ${since(verification.lastVerifiedAt)}`,
    ...(verification.error ? [`The verification FAILED: ${printable(verification.error)}`] : []),
    ...running.map(
      (one) => `In progress: ${one.type}, begun ${since(one.startedAt)} by ${one.machineName}`,
    ),
  ];
  const head = ["DATA", "MACHINE", "METHOD", "LAST BACKUP", "SIZE", "NOTE"];
  return `${settingsText(status)}\n${table([head, ...rows])}\n${lines.join("\n")}\n`;
}

function noteOf({ error, reason = "", onSameMachine }: BackupItemStatus): string {
  if (error !== undefined) return `FAILED: ${printable(error)}`;
  return onSameMachine ? "on the same machine: it would be lost with the data" : reason;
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
export function restoredText(restored: readonly RestoredData[]): string {
  const lines = restored.flatMap(
    ({ name, machineName, backup, time, replaced, removal, missing }) => {
      const verb = missing ? "Partly restored" : "Restored";
      const done = [
        `${verb} ${name} on ${machineName} from backup ${backup} of ${longTime(time)}`,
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
