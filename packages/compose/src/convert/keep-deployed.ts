import { parseUnitFile } from "@flotilla/units";
import { podContainerFiles, withoutManagedKeys } from "@flotilla/units/internal";
import type { ProjectContext } from "./context.js";
import { convertServices, type WrittenService } from "./convert-services.js";
import {
  type Addition,
  CURRENT_DIALECT,
  DIALECTS,
  type Dialect,
  withCurrentManagedKeys,
} from "./dialects.js";
import { Report } from "./report.js";

const UNTIL = "until the service changes or up --force-recreate";
const ONCE = "once the service changes, or after up --force-recreate";
const KEPT =
  "it keeps the unit that an earlier release wrote, until it changes or up --force-recreate";
const OPENED =
  "they will also be open on the machine's IPv6 addresses; to prevent that, publish them on 0.0.0.0";

/** A notice about a key of a service. */
interface KeyNotice {
  readonly level: "ignore" | "warn";
  readonly key: string;
  readonly message: string;
}

/** The effects of the additions that a kept unit lacks. */
const NOTICES: Partial<Record<Addition, KeyNotice>> = {
  "container-name": {
    level: "ignore",
    key: "container_name",
    message: `commands find the container by this name ${ONCE}`,
  },
  "log-limits": { level: "ignore", key: "logging", message: `these limits apply ${ONCE}` },
  "no-log": {
    level: "warn",
    key: "logging",
    message: `its output is stored despite the driver none, ${UNTIL}`,
  },
  "no-restart": {
    level: "warn",
    key: "restart",
    message: `it starts again after a reboot despite this policy, ${UNTIL}`,
  },
  "policy-per-mount": {
    level: "warn",
    key: "volumes",
    message: `the backup setting of one mount applies to all of its volume, ${UNTIL}`,
  },
  "ipv6-ports": { level: "ignore", key: "ports", message: `they open over IPv6 too ${ONCE}` },
  subnets: {
    level: "warn",
    key: "networks",
    message: "it gets an address of the subnet once it changes, or after up --force-recreate",
  },
  "network-labels": {
    level: "warn",
    key: "networks",
    message: `their settings apply to it, and to projects that join them later, ${ONCE}`,
  },
  "gateway-priority": {
    level: "warn",
    key: "networks",
    message: `the first network by name has its default route, ${UNTIL}`,
  },
  "network-isolation": {
    level: "warn",
    key: "networks",
    message: `it can reach containers or hosts that these networks forbid, ${UNTIL}`,
  },
  "closed-ipv6": {
    level: "warn",
    key: "ports",
    message: `every IPv6 client appears with a private address, despite enable_ipv6, ${UNTIL}`,
  },
  "host-binding": {
    level: "warn",
    key: "ports",
    message: `they are open on all addresses, despite host_binding_ipv4, ${UNTIL}`,
  },
};

const VARIABLES_IN_CLEAR: KeyNotice = {
  level: "warn",
  key: "environment",
  message: `values from env_file and variables stay in clear in the deployed unit, ${UNTIL}`,
};

/**
 * Returns the services, with each unchanged one in the dialect in which it is deployed. An update of
 * Flotilla then restarts nothing, although the same Compose file now yields other lines.
 */
export async function keepDeployedDialects(
  services: readonly WrittenService[],
  context: ProjectContext,
): Promise<WrittenService[]> {
  const kept = new Map<string, WrittenService>();
  for (const [unit, members] of byDeployedUnit(services)) {
    const deployedFile = context.options.deployed?.get(unit);
    const isRecreated = members.some(({ name }) => context.options.recreates?.(name));
    if (deployedFile === undefined || isRecreated || matches(members, deployedFile, asWritten))
      continue;

    const reproduced = await reproduce(members, deployedFile, context);
    for (const service of reproduced ?? []) kept.set(service.name, service);
  }

  for (const current of services) {
    const earlier = kept.get(current.name);
    if (earlier === undefined) warnOfOpenedPorts(current, context);
    else reportKept(earlier, current, context.report);
  }
  return services.map((current) => kept.get(current.name) ?? current);
}

/** Groups services by the unit that deploys them. Those of a pod are kept or changed together. */
function byDeployedUnit(services: readonly WrittenService[]): Map<string, WrittenService[]> {
  const groups = new Map<string, WrittenService[]>();
  for (const service of services) {
    const { unit } = service.converted.pod ?? service.converted;
    groups.getOrInsert(unit, []).push(service);
  }
  return groups;
}

/** Converts a unit's services in the dialect that yields its deployed file. Undefined if they have changed. */
async function reproduce(
  members: readonly WrittenService[],
  deployedFile: string,
  context: ProjectContext,
): Promise<WrittenService[] | undefined> {
  const { project, deployed } = context;
  const names = members.map(({ name }) => name);
  const formats = names.map((name) => deployed.get(name)?.format);
  const candidates = DIALECTS.filter(({ format }) => formats.includes(format));

  // In any dialect, variables are in clear if a machine could not hold secrets at the time.
  const hidesVariables = (name: string): boolean =>
    context.hidesVariables(name) && deployed.get(name)?.hidesVariables === true;
  // The conversion in the current dialect has reported the file's problems.
  const report = new Report(project);

  const convertIn = (dialect: Dialect): Promise<WrittenService[]> =>
    convertServices(names, { ...context, dialect, hidesVariables, report });

  let ofContainers: Dialect | undefined;
  for (const dialect of candidates) {
    const attempt = await convertIn(dialect);
    if (matches(attempt, deployedFile, asWritten)) return attempt;
    if (matches(attempt, deployedFile, withoutManagedKeys)) ofContainers ??= dialect;
  }

  // A new route or policy applies in place, but only if the rest of the file stays as it is.
  return ofContainers && convertIn(withCurrentManagedKeys(ofContainers));
}

/** Tells whether a deployed file and these services agree in the part that `select` returns. */
function matches(
  members: readonly WrittenService[],
  deployedFile: string,
  select: (content: string) => string,
): boolean {
  const services = members.map(({ converted }) => converted);
  const pod = services[0]?.pod;
  if (pod === undefined) {
    return services.every(({ content }) => select(content) === select(deployedFile));
  }

  if (!deployedFile.startsWith(pod.content)) return false;
  const containers = podContainerFiles(parseUnitFile(deployedFile));
  const deployed = new Map(containers.map(({ file, content }) => [file, select(content)]));
  return services.every(({ file, content }) => deployed.get(file) === select(content));
}

function asWritten(content: string): string {
  return content;
}

/** Reports the keys that have no effect yet, because a service keeps its earlier unit. */
function reportKept(earlier: WrittenService, current: WrittenService, report: Report): void {
  const path = ["services", current.name];
  const { lacks } = earlier.context.dialect;
  const omitted = lacks
    .filter((addition) => current.additions.has(addition))
    // A release that opened no port over IPv6 has left none to close.
    .filter((addition) => addition !== "closed-ipv6" || !lacks.includes("ipv6-ports"));
  const notices = omitted.flatMap((addition) => NOTICES[addition] ?? []);
  if (hasSecretVariables(current) && !hasSecretVariables(earlier)) notices.push(VARIABLES_IN_CLEAR);
  // The deployed unit has lacked these all along, so the deployment itself opens nothing.
  for (const { level, key, message } of notices) {
    if (level === "warn") report.warn([...path, key], message, "harmless");
    else report.ignore([...path, key], message);
  }

  const isOlderFormat = earlier.context.dialect.format < CURRENT_DIALECT.format;
  if (notices.length === 0 && isOlderFormat && settingsOf(earlier) !== settingsOf(current)) {
    report.ignore(path, KEPT);
  }
}

/** Warns if a deployed service's ports are about to open over IPv6. */
function warnOfOpenedPorts(service: WrittenService, { deployed, report }: ProjectContext): void {
  const wasClosed = deployed.get(service.name)?.opensIpv6 === false;
  if (wasClosed && service.additions.has("ipv6-ports")) {
    report.warn(["services", service.name, "ports"], OPENED, "requested");
  }
}

function hasSecretVariables({ converted }: WrittenService): boolean {
  return converted.files.some(({ isEnvironment }) => isEnvironment);
}

/** Returns a text that is equal for files that differ only in Format=. */
function settingsOf({ converted }: WrittenService): string {
  const { assignments } = parseUnitFile(converted.content);
  const settings = assignments.filter(({ key }) => key !== "Format");
  return settings.map(({ key, value }) => `${key}=${value}`).join("\n");
}
