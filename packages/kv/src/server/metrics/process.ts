import { readdirSync } from "node:fs";
import { openFilesMax } from "../client-port/connections-max.js";
import { counter, type Family, gauge, one } from "./format.js";

/** What Prometheus' clients tell of any process, under their names. */
export function processMetrics(): Family[] {
  const { heapUsed, rss } = process.memoryUsage();
  const { user, system } = process.cpuUsage();
  const open = openFiles().map((n) => [{}, n] as const);
  const most = one(openFilesMax());
  return [
    gauge("process_resident_memory_bytes", "Resident memory.", one(rss)),
    counter("process_cpu_seconds_total", "Processor time.", one((user + system) / 1e6)),
    gauge(
      "process_start_time_seconds",
      "When it started, since 1970.",
      one(performance.timeOrigin / 1000),
    ),
    gauge("process_open_fds", "Open files and connections.", open),
    gauge("process_max_fds", "How many it may have.", most),
    // etcd has its own names for the same.
    gauge("os_fd_used", "Open files and connections.", open),
    gauge("os_fd_limit", "How many it may have.", most),
    gauge("nodejs_heap_size_used_bytes", "Memory that JavaScript uses.", one(heapUsed)),
  ];
}

/** Nothing where the system does not tell. */
function openFiles(): number[] {
  try {
    // One of them is the folder itself.
    return [readdirSync("/proc/self/fd").length - 1];
  } catch {
    return [];
  }
}
