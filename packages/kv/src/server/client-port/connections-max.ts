import { readFileSync } from "node:fs";

/** File descriptors reserved for the log, snapshots and peer connections. */
const RESERVED = 256;

export interface ConnectionsMax {
  readonly clients: number;
  readonly members: number;
  /** Connections to the separate metrics and health port. */
  readonly status: number;
}

/**
 * Returns connection limits that leave file descriptors free. Failing to open the next log file
 * would be fatal to the member.
 */
export function connectionsMax(): ConnectionsMax {
  const files = openFilesMax();
  const reserved = Math.min(RESERVED, Math.floor(files / 2));
  return {
    clients: files - reserved,
    members: Math.floor(reserved / 2),
    status: Math.floor(reserved / 8),
  };
}

/** Returns the process's open file limit, or the common minimum of 1,024 if it cannot be read. */
export function openFilesMax(): number {
  try {
    const limits = readFileSync("/proc/self/limits", "latin1");
    const [, soft = ""] = /^Max open files\s+(\S+)/m.exec(limits) ?? [];
    return soft === "unlimited" ? Number.MAX_SAFE_INTEGER : Number(soft) || 1024;
  } catch {
    return 1024;
  }
}
