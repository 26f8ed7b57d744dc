import { readdirSync } from "node:fs";
import { openFilesMax } from "../client-port/connections-max.js";
import { counter, type Family, gauge, one } from "./format.js";

/** Returns the standard process metrics of Prometheus client libraries. */
export function processMetrics(): Family[] {
  const { heapUsed, rss } = process.memoryUsage();
  const { user, system } = process.cpuUsage();
  const open = openFiles().map((n) => [{}, n] as const);
  const most = one(openFilesMax());
  return [
    gauge("process_resident_memory_bytes", "Resident memory in bytes.", one(rss)),
    counter("process_cpu_seconds_total", "CPU time in seconds.", one((user + system) / 1e6)),
    gauge(
      "process_start_time_seconds",
      "Process start time in seconds since the Unix epoch.",
      one(performance.timeOrigin / 1000),
    ),
    gauge("process_open_fds", "Open file descriptors.", open),
    gauge("process_max_fds", "Maximum number of open file descriptors.", most),
    // etcd has its own names for the same.
    gauge("os_fd_used", "Open file descriptors.", open),
    gauge("os_fd_limit", "Maximum number of open file descriptors.", most),
    gauge("nodejs_heap_size_used_bytes", "JavaScript heap in use, in bytes.", one(heapUsed)),
  ];
}

/** Returns the number of open file descriptors, or an empty list if it is unavailable. */
function openFiles(): number[] {
  try {
    // Exclude the descriptor used to read the directory.
    return [readdirSync("/proc/self/fd").length - 1];
  } catch {
    return [];
  }
}
