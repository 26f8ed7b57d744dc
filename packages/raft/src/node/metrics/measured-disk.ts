import type { Disk, DiskFile } from "../disk/disk.js";
import type { RaftMetrics } from "./types.js";

/** Wraps a disk to record the duration and size of each fdatasync of a file in `directory`. */
export function measuredDisk(disk: Disk, directory: string, metrics: RaftMetrics): Disk {
  const lock = disk.lock?.bind(disk);
  return {
    makeDirectory: (path) => disk.makeDirectory(path),
    list: (path) => disk.list(path),
    open: async (path, mode) => {
      const file = await disk.open(path, mode);
      return path.startsWith(`${directory}/`) ? measuredFile(file, metrics) : file;
    },
    readNow: (path, into, position) => disk.readNow(path, into, position),
    rename: (from, to) => disk.rename(from, to),
    remove: (path) => disk.remove(path),
    syncDirectory: (path) => disk.syncDirectory(path),
    ...(lock ? { lock } : {}),
  };
}

function measuredFile(file: DiskFile, metrics: RaftMetrics): DiskFile {
  let written = 0;
  const observe = (begun: number): void => {
    const bytes = written;
    written = 0;
    if (bytes === 0) return;
    metrics.observe("wal_fsync_seconds", (performance.now() - begun) / 1000);
    metrics.observe("wal_batch_bytes", bytes);
  };
  const syncNow = file.syncNow?.bind(file);
  return {
    writeNow: (bytes, position) => {
      const count = file.writeNow(bytes, position);
      written += count;
      return count;
    },
    // Not counted: asynchronous writes only preallocate the next segment.
    write: (bytes, position) => file.write(bytes, position),
    readNow: (into, position) => file.readNow(into, position),
    read: (into, position) => file.read(into, position),
    size: () => file.size(),
    truncate: (length) => file.truncate(length),
    sync: async () => {
      const begun = performance.now();
      await file.sync();
      observe(begun);
    },
    ...(syncNow
      ? {
          syncNow: () => {
            const begun = performance.now();
            syncNow();
            observe(begun);
          },
        }
      : {}),
    close: () => file.close(),
  };
}
