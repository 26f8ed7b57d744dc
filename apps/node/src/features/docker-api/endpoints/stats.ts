import { inspectContainer } from "@flotilla/client/internal/docker";
import type { Entry } from "../view/entries.js";
import type { Usage } from "../view/usage.js";
import {
  DockerError,
  type Endpoint,
  findContainer,
  findRunning,
  flag,
  readingApi,
  reply,
} from "./call.js";
import { send } from "./frames.js";

/** Go's zero time, which stands for a sample that was not taken. */
const NEVER = "0001-01-01T00:00:00Z";

/** No device is measured. Clients iterate over these lists without looking for them first. */
const BLOCK_IO = {
  io_service_bytes_recursive: [],
  io_serviced_recursive: [],
  io_queue_recursive: [],
  io_service_time_recursive: [],
  io_wait_time_recursive: [],
  io_merged_recursive: [],
  io_time_recursive: [],
  sectors_recursive: [],
};

/** The kernel counts these only under a CPU limit. */
const NO_THROTTLING = { periods: 0, throttled_periods: 0, throttled_time: 0 };

const NO_CPU_SAMPLE = {
  cpu_usage: { total_usage: 0, usage_in_kernelmode: 0, usage_in_usermode: 0 },
  throttling_data: NO_THROTTLING,
};

interface Limits {
  /** 0 if there is none. */
  readonly memoryBytes: number;
  readonly hasCpuLimit: boolean;
}

/** `GET /containers/ID/stats`. */
export const stats: Endpoint = async (call) => {
  const { response, catalog, signal, backend } = call;
  const [isStream, isOneShot] = [flag(call, "stream", true), flag(call, "one-shot")];
  if (isStream && isOneShot)
    throw new DockerError(400, "cannot have stream=true and one-shot=true");
  const entry = findContainer(call);
  const { id, unit } = entry.details;
  const { Memory, NanoCpus } = inspectContainer(entry.details).HostConfig;
  const limits = { memoryBytes: Number(Memory), hasCpuLimit: NanoCpus !== 0 };
  function sample(when: "now" | "next"): Promise<Usage | undefined> {
    // The container may have moved. One that has no machine is sampled here, which only takes the time.
    const { machine = backend.machineId } = catalog.peek(id) ?? {};
    return backend.sampler[when](machine, unit.name);
  }
  if (!isStream) {
    const first = await sample("now");
    const usages = isOneShot || !first ? [first] : [await sample("next"), first];
    return reply(response, statsObject(entry, limits, ...usages));
  }
  response.writeHead(200, { "Content-Type": "application/json" });
  let previous: Usage | undefined;
  for (let when: "now" | "next" = "now"; catalog.peek(id) && !signal.aborted; when = "next") {
    // A stream outlasts a restart of the other machine's daemon.
    const usage = await sample(when).catch(() => null);
    if (usage === null) continue;
    await send(
      response,
      `${JSON.stringify(statsObject(entry, limits, usage, previous))}\n`,
      signal,
    );
    previous = usage;
  }
  response.end();
};

function statsObject({ details }: Entry, limits: Limits, usage?: Usage, previous?: Usage): object {
  const timeOf = (one: Usage | undefined): string => (one ? new Date(one.at).toISOString() : NEVER);
  const networks = Object.entries(usage?.interfaces ?? {}).map(([name, columns]) => {
    const [rx_bytes, rx_packets, rx_errors, rx_dropped] = columns;
    const [tx_bytes, tx_packets, tx_errors, tx_dropped] = columns.slice(8);
    const received = { rx_bytes, rx_packets, rx_errors, rx_dropped };
    return [name, { ...received, tx_bytes, tx_packets, tx_errors, tx_dropped }];
  });
  const memory = usage && {
    usage: usage.memoryBytes,
    // Clients subtract one of these from the usage, which has lost the idle cache already.
    stats: { cache: 0, inactive_file: 0, total_inactive_file: 0 },
    limit:
      limits.memoryBytes && !usage.ignoresMemoryLimit ? limits.memoryBytes : usage.machineBytes,
  };
  return {
    name: `/${details.name}`,
    id: details.id,
    read: timeOf(usage),
    preread: timeOf(previous),
    pids_stats: { current: usage?.tasks },
    blkio_stats: BLOCK_IO,
    num_procs: 0,
    storage_stats: {},
    cpu_stats: cpuObject(usage, limits),
    precpu_stats: cpuObject(previous, limits),
    memory_stats: memory ?? {},
    ...(networks.length > 0 && { networks: Object.fromEntries(networks) }),
  };
}

function cpuObject(usage: Usage | undefined, { hasCpuLimit }: Limits): object {
  if (usage === undefined) return NO_CPU_SAMPLE;

  const { modes, throttling } = usage.cpuCounters ?? {};
  const byMode = modes && {
    usage_in_kernelmode: modes.systemUsec * 1_000,
    usage_in_usermode: modes.userUsec * 1_000,
  };
  const throttled = throttling && {
    periods: throttling.periods,
    throttled_periods: throttling.throttledPeriods,
    throttled_time: throttling.throttledUsec * 1_000,
  };
  return {
    cpu_usage: { total_usage: usage.cpuNs, ...byMode },
    system_cpu_usage: usage.systemNs,
    online_cpus: usage.cpus,
    throttling_data: hasCpuLimit ? throttled : NO_THROTTLING,
  };
}

/** `GET /containers/ID/top`. It always has the columns of `ps -ef`, which is Docker's default. */
export const top: Endpoint = async (call) => {
  const entry = findRunning(call);
  const options = { machine: entry.machine, signal: call.signal };
  const all = await readingApi(call, entry).containers.processes(entry.details.unit.name, options);
  const clock = (ms: number): string => new Date(ms).toISOString().slice(11, 19);
  const Processes = all.map(({ uid, pid, parentPid, startedAt, cpuMs, terminal, argv }) => [
    uid === 0 ? "root" : `${uid}`,
    `${pid}`,
    `${parentPid}`,
    `${Math.floor((100 * cpuMs) / Math.max(1_000, Date.now() - startedAt))}`,
    clock(startedAt).slice(0, 5),
    terminal === undefined ? "?" : `pts/${terminal}`,
    clock(cpuMs),
    argv.join(" "),
  ]);
  reply(call.response, {
    Processes,
    Titles: ["UID", "PID", "PPID", "C", "STIME", "TTY", "TIME", "CMD"],
  });
};
