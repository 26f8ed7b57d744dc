import type { KeyPath } from "../model/project.js";
import { type ServiceContext, sortedEntries } from "./context.js";
import { unitStem } from "./names.js";
import { hasFixedPort } from "./networks.js";

const ARCHITECTURES: Readonly<Record<string, string>> = { x86_64: "amd64", aarch64: "arm64" };
const CONSTRAINTS = "use node.labels.KEY, node.hostname, node.id or node.platform.arch with ==";
const CFS_PERIOD_US = 100_000;

/** Returns true if two replicas of a service cannot share a machine. */
export function needsOwnMachine(context: ServiceContext): boolean {
  return context.service.deploy?.placement.max_replicas_per_node === 1 || hasFixedPort(context);
}

/** Converts limits and reservations. As in Docker, a limit reserves nothing. */
export function writeResources({ service, unit }: ServiceContext): void {
  const { limits = {}, reservations = {} } = service.deploy?.resources ?? {};
  const quota = (service.cpu_quota ?? 0) / (service.cpu_period || CFS_PERIOD_US);
  const cpus = limits.cpus || service.cpus || quota;
  const memory = Number(limits.memory ?? service.mem_limit ?? 0);
  const reserved = Number(reservations.memory ?? service.mem_reservation ?? 0);
  const pids = limits.pids ?? service.pids_limit ?? 0;
  const swap = Number(service.memswap_limit ?? 0);
  if (cpus > 0) unit.raw("Service.CPUQuota", `${Math.max(1, Math.round(cpus * 100))}%`, ["cpus"]);
  if (service.cpu_shares) {
    // 1024 shares and a weight of 100 are the defaults.
    const weight = Math.round((service.cpu_shares * 100) / 1024);
    unit.raw("Service.CPUWeight", Math.min(10_000, Math.max(1, weight)));
  }
  unit.plain("Service.AllowedCPUs", service.cpuset, ["cpuset"]);
  if (memory > 0) unit.raw("Service.MemoryMax", memory, ["mem_limit"]);
  if (reserved > 0) unit.raw("Service.MemoryLow", reserved, ["mem_reservation"]);
  if (memory > 0 && swap >= memory) unit.raw("Service.MemorySwapMax", swap - memory);
  else if (swap > 0) unit.refuse(["memswap_limit"], "it needs a memory limit that is not larger");
  if (pids > 0) unit.raw("Service.TasksMax", pids, ["pids_limit"]);
  unit.plain("Service.OOMScoreAdjust", service.oom_score_adj, ["oom_score_adj"]);
  if (cpus > 0 || reservations.cpus)
    unit.raw("X-Flotilla.CPU", (reservations.cpus ?? 0).toFixed(3));
  if (memory > 0 || reserved > 0) unit.raw("X-Flotilla.Memory", Math.max(0, reserved));
  if (pids > 0) unit.raw("X-Flotilla.Tasks", 0);
  if (reservations.generic_resources?.length) {
    const hint = "ask for a GPU with gpus, and select machines with x-flotilla.metadata";
    unit.refuse(
      ["deploy", "resources", "reservations", "generic_resources"],
      "not supported",
      hint,
    );
  }
}

/** Converts `deploy.placement`, `platform` and the placement keys of `x-flotilla`. */
export function writePlacement(context: ServiceContext): void {
  const { project, name, service, extension, mode, replicas, unit } = context;
  const {
    constraints = [],
    preferences = [],
    max_replicas_per_node: most,
  } = service.deploy?.placement ?? {};
  const path = ["deploy", "placement"];
  unit.plain("X-Flotilla.Machine", extension.machine, ["x-flotilla", "machine"]);
  for (const [key, values] of sortedEntries(extension.metadata)) {
    for (const value of values)
      requireMetadata(context, key, value, ["x-flotilla", "metadata", key]);
  }
  for (const [index, text] of constraints.entries()) {
    writeConstraint(context, text, [...path, "constraints", index]);
  }
  if (service.platform !== undefined) {
    const [os, architecture] = service.platform.split("/");
    if (os !== "linux") unit.refuse(["platform"], "only Linux containers are supported");
    else if (architecture) requireArchitecture(context, architecture, ["platform"]);
  }

  // The rest places replicas relative to each other.
  if (context.oneOff !== undefined) return;
  if (mode === "global") {
    unit.raw("X-Fleet.Global", "true", ["deploy", "mode"]);
    return;
  }
  if (extension.rebalance !== undefined) {
    unit.raw("X-Flotilla.Rebalance", extension.rebalance ? "yes" : "no");
  }
  if (most === 1) unit.plain("X-Fleet.Conflicts", `${unitStem(project, name)}*.service`, path);
  else if (most && most < replicas) {
    const hint = "use 1, or remove it: replicas are spread evenly";
    unit.refuse([...path, "max_replicas_per_node"], `${most} is not supported`, hint);
  }
  const labels = preferences.flatMap(({ spread = "" }, index) => {
    const label = /^node\.labels\.(.+)$/.exec(spread)?.[1];
    if (label === undefined) unit.refuse([...path, "preferences", index], "use node.labels.KEY");
    return label ?? [];
  });
  const keys = [...new Set([...extension.spread, ...labels, "flotilla.machine"])];
  if (keys.length > 4 || keys.some((key) => !/^[\w./-]+$/.test(key))) {
    const from = labels.length > 0 ? [...path, "preferences"] : ["x-flotilla", "spread"];
    unit.refuse(from, "expected at most three metadata keys");
  } else unit.raw("X-Flotilla.Spread", keys.join(" "));
}

function writeConstraint(context: ServiceContext, text: string, path: KeyPath): void {
  const { unit } = context;
  const [, subject = "", value = ""] = /^\s*([^\s=!]+)\s*==\s*(.*\S)\s*$/.exec(text) ?? [];
  const label = /^(?:node|engine)\.labels\.(.+)$/.exec(subject)?.[1];
  if (label !== undefined) requireMetadata(context, label, value, path);
  else if (subject === "node.hostname") unit.plain("X-Flotilla.Machine", value, path);
  else if (subject === "node.id") requireMetadata(context, "flotilla.machine", value, path);
  else if (subject === "node.platform.arch") requireArchitecture(context, value, path);
  else if (subject !== "node.platform.os" || value !== "linux") {
    unit.refuse(path, `${JSON.stringify(text)} is not supported`, CONSTRAINTS);
  }
}

function requireArchitecture(context: ServiceContext, name: string, path: KeyPath): void {
  requireMetadata(context, "flotilla.architecture", ARCHITECTURES[name] ?? name, path);
}

function requireMetadata({ unit }: ServiceContext, key: string, value: string, at: KeyPath): void {
  unit.plain("X-Fleet.MachineMetadata", `${key}=${value}`, at);
}
