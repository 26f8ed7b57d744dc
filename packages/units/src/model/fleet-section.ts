import {
  conflicts,
  fleetBoolean,
  machineIds,
  machineMetadata,
  machineOf,
  port,
  protocol,
  replaces,
  serviceName,
  storeName,
  whenCutOff,
} from "../keys/fleet-keys.js";
import { ingressRules } from "../keys/ingress-keys.js";
import { machineNames } from "../keys/machine-keys.js";
import { requiredBoolean } from "../keys/scalar-types.js";
import { configUses, secretUses } from "../keys/secret-keys.js";
import { volumePolicies } from "../keys/volume-policy-key.js";
import { startConditions } from "../keys/wait-for-keys.js";
import type { FleetSection, FlotillaSection } from "../types.js";
import { pathMatch } from "../values/path-match.js";
import { readAutoscale } from "./autoscale.js";
import { readServiceConfig } from "./service-config.js";
import type { Settings } from "./settings.js";

const SECTION = "X-Fleet";

/** [X-Fleet] by fleet's rules. */
export function readFleetSection(settings: Settings): FleetSection {
  const ids = ["MachineID", "X-ConditionMachineID", "X-ConditionMachineBootID"];
  const machineId = ids.flatMap((key) => settings.list(machineIds, SECTION, key))[0];
  const moved = settings.list(replaces, SECTION, "Replaces");
  return {
    machineMetadata: readMetadata(settings),
    machineOf: settings.list(machineOf, SECTION, "MachineOf"),
    conflicts: settings.list(conflicts, SECTION, "Conflicts"),
    global: settings.list(fleetBoolean, SECTION, "Global").at(-1) ?? false,
    ...(machineId === undefined ? {} : { machineId }),
    ...(moved[0] === undefined ? {} : { replaces: moved[0] }),
  };
}

/** Combinations that fleet refused are errors. */
export function checkFleetSection(settings: Settings): void {
  if (!settings.has(SECTION)) return;
  const moved = settings.list(replaces, SECTION, "Replaces").length;
  if (moved > 1) {
    const message = `Replaces= takes one glob; only the first of the ${moved} given is used.`;
    settings.reportProblem({ code: "bad-value", message }, [`${SECTION}.Replaces`]);
  }
  checkCombinations(readFleetSection(settings), settings);
}

function readMetadata(settings: Settings): ReadonlyMap<string, readonly string[]> {
  const metadata = new Map<string, string[]>();
  for (const [key, value] of settings.list(machineMetadata, SECTION, "MachineMetadata")) {
    const values = metadata.get(key) ?? [];
    if (!values.includes(value)) values.push(value);
    metadata.set(key, values);
  }
  return metadata;
}

/** The options that fleet does not allow in combination with each option. */
const EXCLUSIVE: readonly (readonly [string, readonly string[]])[] = [
  ["MachineID", ["MachineOf", "Conflicts", "Global", "Replaces"]],
  ["Global", ["MachineOf", "Replaces"]],
  ["Conflicts", ["Replaces"]],
];

function checkCombinations(section: FleetSection, settings: Settings): void {
  const set = new Set<string>();
  if (section.machineId !== undefined) set.add("MachineID");
  if (section.machineOf.length > 0) set.add("MachineOf");
  if (section.conflicts.length > 0) set.add("Conflicts");
  if (section.replaces !== undefined) set.add("Replaces");
  if (section.global) set.add("Global");
  for (const [option, others] of EXCLUSIVE) {
    if (!set.has(option)) continue;
    for (const other of others.filter((name) => set.has(name))) {
      const message = `${other}= cannot be combined with ${option}=.`;
      reportProblem(settings, message, `Remove one of the two.`, other);
    }
  }
  checkPeers(section, settings);
}

/** Reports a MachineOf= target that also matches the unit's Conflicts= or Replaces=. */
function checkPeers(section: FleetSection, settings: Settings): void {
  for (const peer of section.machineOf) {
    const clash = section.conflicts.find((glob) => pathMatch(glob, peer));
    if (clash !== undefined) {
      const message = `MachineOf=${peer} matches the unit's own Conflicts=${clash}.`;
      reportProblem(settings, message, "Narrow the glob.", "MachineOf");
    }
    if (section.replaces !== undefined && pathMatch(section.replaces, peer)) {
      const message = `MachineOf=${peer} matches the unit's own Replaces=${section.replaces}.`;
      reportProblem(settings, message, "Narrow the glob.", "MachineOf");
    }
  }
}

function reportProblem(settings: Settings, message: string, hint: string, key: string): void {
  const problem = { code: "fleet-conflict", severity: "error", message, hint } as const;
  settings.reportProblem(problem, [`${SECTION}.${key}`, `${SECTION}.X-ConditionMachineID`]);
}

/** [X-Flotilla]. */
export function readFlotillaSection(settings: Settings): FlotillaSection {
  const service = settings.last(serviceName, "X-Flotilla", "Service");
  const number = settings.last(port, "X-Flotilla", "Port");
  const sticky = settings.last(requiredBoolean, "X-Flotilla", "Sticky");
  const rebalance = settings.last(requiredBoolean, "X-Flotilla", "Rebalance");
  const machines = settings.list(machineNames, "X-Flotilla", "Machine");
  const secrets = settings.list(secretUses, "X-Flotilla", "Secret");
  const configs = settings.list(configUses, "X-Flotilla", "Config");
  const ingress = settings.list(ingressRules, "X-Flotilla", "Ingress");
  const waitFor = settings.list(startConditions, "X-Flotilla", "WaitFor");
  const policies = settings.list(volumePolicies, "X-Flotilla", "VolumePolicy");
  const store = settings.last(storeName, "X-Flotilla", "Store");
  const autoscale = readAutoscale(settings);
  return {
    protocol: settings.last(protocol, "X-Flotilla", "Protocol") ?? "tcp",
    whenCutOff: settings.last(whenCutOff, "X-Flotilla", "WhenCutOff") ?? "keep",
    ...(service === undefined ? {} : { service }),
    ...(number === undefined ? {} : { port: number }),
    ...(sticky === undefined ? {} : { sticky }),
    ...(rebalance === undefined ? {} : { rebalance }),
    ...(machines.length === 0 ? {} : { machines }),
    ...readServiceConfig(settings, service !== undefined && number !== undefined),
    ...(secrets.length === 0 ? {} : { secrets }),
    ...(configs.length === 0 ? {} : { configs }),
    ...(ingress.length === 0 ? {} : { ingress }),
    ...(waitFor.length === 0 ? {} : { waitFor }),
    ...(policies.length === 0 ? {} : { volumePolicies: policies }),
    ...(store === undefined ? {} : { store }),
    ...(autoscale === undefined ? {} : { autoscale }),
  };
}
