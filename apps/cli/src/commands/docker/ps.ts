import { setTimeout as sleep } from "node:timers/promises";
import { CONTAINER_FILTERS, statusText } from "@flotilla/client/internal/docker";
import { usage } from "../../cluster-units/usage.js";
import { type Detailed, withDetails } from "../../containers/details.js";
import { getContainer, listContainers } from "../../containers/names.js";
import { machineNames } from "../../output/machine-names.js";
import { ago } from "../../output/times.js";
import { hasProcess, isStopped } from "../../projects/containers.js";
import { labelsText, wantedStates } from "../../projects/docker-listing.js";
import { publishedPorts } from "../../projects/endpoints.js";
import { dockerSize } from "./formats.js";
import { hasLabel, hasName, type Listing, type ListOptions, printList } from "./listing.js";
import type { Verb } from "./verb.js";

const SAMPLE_MS = 1_000;

const idOf = ({ id }: Detailed, isShort: boolean): string => (isShort ? id.slice(0, 12) : id);

const commandText = (words: readonly string[]): string =>
  words.map((word) => (word.includes(" ") ? `'${word}'` : word)).join(" ");

const PS: Listing<Detailed & { machine: string; ports: string[] }> = {
  columns: {
    ID: "CONTAINER ID",
    Image: "IMAGE",
    Command: "COMMAND",
    RunningFor: "CREATED",
    Status: "STATUS",
    Ports: "PORTS",
    Names: "NAMES",
  },
  fields: {
    ID: idOf,
    Command: ({ command }, isShort) =>
      JSON.stringify(commandText(command).replace(isShort ? /(?<=^.{19}).{2,}/s : /$^/, "…")),
    Image: ({ imageName }) => imageName,
    Labels: ({ labels }) => labelsText(labels),
    Machine: ({ machine }) => machine,
    Mounts: ({ mounts }) => mounts.flatMap(({ source }) => source ?? []).join(","),
    Names: ({ name }) => name,
    Networks: ({ networks }) => networks.join(","),
    Ports: ({ ports }) => ports.join(", "),
    RunningFor: ({ state }) =>
      `${ago(Date.now() - (state?.container?.loadedAt ?? state?.changedAt ?? Date.now()))} ago`,
    State: ({ dockerState }) => dockerState,
    Status: (one) => statusText(one, Date.now()),
  },
  filters: {
    ...CONTAINER_FILTERS,
    // A service may need a stopped container, as it needs a completed job. Nothing needs these.
    dangling: (one, value) => (one.isOneOff && isStopped(one)) === /^(true|1)$/.test(value),
    label: hasLabel,
    name: hasName,
  },
};

/** `flotilla docker ps`. */
export const ps: Verb<ListOptions> = async ({ context }, _, options) => {
  const { api } = context;
  const status = (options.filter ?? []).flatMap((one) => /^status=(.*)/.exec(one)?.[1] ?? []);
  const all = wantedStates({ status }).length > 0 || options.all;
  const listed = (await listContainers(api)).filter(
    (one) => all || hasProcess(one) || one.status === "restarting",
  );
  const [portsOf, nameOf] = await Promise.all([publishedPorts(api), machineNames(context)]);
  const containers = (await withDetails(api, listed)).map((one) => ({
    ...one,
    machine: one.state ? nameOf(one.state.machine) : "",
    ports: portsOf(one.unit.pod ?? one.unit.name, one.state?.machine),
  }));
  await printList(context, containers, PS, options);
};

const STATS: Listing<Detailed & { cpu: number; memory: number; limit: number; tasks: number }> = {
  columns: {
    ID: "CONTAINER ID",
    Name: "NAME",
    CPUPerc: "CPU %",
    MemUsage: "MEM USAGE / LIMIT",
    MemPerc: "MEM %",
    PIDs: "PIDS",
  },
  fields: {
    ID: idOf,
    Container: idOf,
    CPUPerc: ({ cpu }) => `${cpu.toFixed(2)}%`,
    MemPerc: ({ memory, limit }) => `${(limit && (100 * memory) / limit).toFixed(2)}%`,
    MemUsage: ({ memory, limit }) => `${dockerSize(memory, true)} / ${dockerSize(limit, true)}`,
    Name: ({ name }) => name,
    PIDs: ({ tasks }) => `${tasks}`,
  },
};

/** `flotilla docker stats`. */
export const stats: Verb<ListOptions & { stream: boolean }> = async (
  { context },
  names,
  options,
) => {
  const { api } = context;
  do {
    const all = await listContainers(api);
    const named = names.map((name) => getContainer(all, name));
    const listed = named.length > 0 ? named : all.filter((one) => options.all || hasProcess(one));
    const before = { ...(await api.reports()), at: performance.now() };
    await sleep(SAMPLE_MS);
    const now = { ...(await api.reports()), at: performance.now() };
    const used = usage(before, now);
    const containers = (await withDetails(api, listed)).map((one) => {
      const report = now.reports.find(({ machine }) => machine === one.state?.machine);
      const own = used.find(
        ({ unit, machine }) => unit === one.unit.name && machine === report?.name,
      );
      const { cpuPercent: cpu = 0, memoryBytes: memory = 0, tasks = 0 } = own ?? {};
      const isEnforced = report?.cgroups.includes("memory") ?? true;
      const ownLimit = isEnforced ? one.model.service?.memoryMaxBytes : undefined;
      const limit = ownLimit ?? report?.memory.totalBytes;
      return { ...one, cpu, memory, tasks, limit: limit ?? 0 };
    });
    if (options.stream && process.stdout.isTTY) process.stdout.write("\x1b[H\x1b[J");
    await printList(context, containers, STATS, options);
  } while (options.stream);
};
