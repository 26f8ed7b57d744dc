import { spawn } from "node:child_process";
import { once } from "node:events";
import { splitLines } from "@flotilla/internal/node";
import { SupervisorError } from "../errors.js";
import type { JournalEntry, JournalOptions } from "../types.js";

/**
 * Reads a unit's entries from systemd's journal with journalctl(1). A cursor is the entry's time in
 * microseconds since the epoch. `directory` overrides the host's journal directory.
 */
export async function* readSystemdJournal(
  unit: string,
  options: JournalOptions,
  directory: string | undefined,
): AsyncGenerator<JournalEntry> {
  const { lines, afterCursor = 0, sinceMs = 0, priority, follow, signal } = options;
  const since = Math.max(afterCursor / 1e6, sinceMs / 1e3);
  const child = spawn(
    "journalctl",
    [
      `--unit=${unit}`,
      "--output=json",
      "--all",
      `--lines=${lines ?? "all"}`,
      ...(since > 0 ? [`--since=@${since.toFixed(6)}`] : []),
      ...(priority === undefined ? [] : [`--priority=${priority}`]),
      ...(follow ? ["--follow"] : []),
      ...(directory === undefined ? [] : [`--directory=${directory}`]),
    ],
    { stdio: ["ignore", "pipe", "ignore"] },
  );
  const end = (): unknown => child.kill();
  signal?.addEventListener("abort", end);
  const failed = once(child, "error").then(([cause]) => {
    const message = "reading the journal requires journalctl; install the Debian package systemd";
    throw new SupervisorError("unsupported", message, { cause });
  });
  // The rejection is handled after the output ends.
  failed.catch(() => {});
  try {
    if (signal?.aborted) return;
    for await (const line of splitLines(child.stdout)) {
      const entry = entryOf(unit, line);
      if (entry && entry.cursor > afterCursor && entry.timestamp >= sinceMs) yield entry;
    }
    if (child.pid === undefined) await failed;
  } finally {
    signal?.removeEventListener("abort", end);
    end();
  }
}

function entryOf(unit: string, line: string): JournalEntry | undefined {
  if (!line.startsWith("{")) return undefined;
  const fields = JSON.parse(line) as Readonly<Record<string, unknown>>;
  const usec = Number(fields["__REALTIME_TIMESTAMP"]);
  const isManager = fields["_PID"] === "1";
  return {
    cursor: usec,
    timestamp: Math.floor(usec / 1000),
    unit,
    // systemd does not distinguish stdout from stderr.
    source: isManager ? "supervisor" : "stdout",
    identifier: String(fields["SYSLOG_IDENTIFIER"] ?? ""),
    pid: Number(fields["_PID"] ?? 0),
    priority: Number(fields["PRIORITY"] ?? 6),
    message: textOf(fields["MESSAGE"]),
  };
}

/** journalctl encodes non-UTF-8 text as an array of bytes. */
function textOf(message: unknown): string {
  return Array.isArray(message) ? Buffer.from(message as number[]).toString() : String(message);
}
