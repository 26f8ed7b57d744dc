import type { OneOff } from "@flotilla/client";
import {
  hostRulesOf,
  importContainerName,
  importOneOff,
  ONE_OFF_LABEL,
  serviceOfFolderUnit,
  urlOf,
} from "@flotilla/internal/compose";
import { type Placement, readPlacement, requestsOf } from "@flotilla/scheduler";
import type { Diagnostic, HealthSettings, PodSection, UnitFile, UnitModel } from "@flotilla/units";
import {
  isValidUnitName,
  loadUnit,
  parseUnitFile,
  parseUnitName,
  readHealth,
} from "@flotilla/units";
import type { ComposeSection } from "@flotilla/units/internal";
import { readComposeSection } from "@flotilla/units/internal";

const NOTHING_READ: ReturnType<typeof readPlacement> = {
  placement: { requests: {} },
  diagnostics: [],
};
const NO_CHECKS: ReturnType<typeof readHealth> = { health: undefined, diagnostics: [] };

/** The facts of a unit file. Features read these fields, and not the file's text. */
export interface ParsedUnit {
  readonly model: UnitModel | undefined;
  /** The unit's placement preferences beyond fleet's options. */
  readonly placement: Placement;
  /** The unit's health checks. */
  readonly health: HealthSettings | undefined;
  readonly diagnostics: readonly Diagnostic[];
  /** Present if the Compose converter has written the file, also for a one-off container. */
  readonly composeSection?: ComposeSection;
  /** The `container_name` of its service. */
  readonly containerName?: string;
  /** The names that the file gives its container, or those of its pod, and that every instance would get. */
  readonly fixedNames?: readonly string[];
  /** The project and the service that the unit is a part of. Each unit of a folder is a service of its own. */
  readonly compose?: { readonly project: string; readonly service: string };
  /** The name of the folder that the unit was started from, which is then its project. */
  readonly folder?: string;
  /** It is an instance that a command or an autoscaler has made from a folder's template. */
  readonly isScaled?: boolean;
  /** It is a service of a Compose file, so its runs end as under Docker. Other units follow systemd. */
  readonly isComposeService?: boolean;
  /** Its Compose file says `restart: no`, so it stays stopped if its machine goes down. */
  readonly forbidsRestart?: boolean;
  /** It is a container of `flotilla run`, `compose run` or `docker run`. */
  readonly isOneOff?: boolean;
  /** Its facts, unless a program has written the file itself. */
  readonly oneOff?: OneOff;
  /** The URLs at which a proxy that reads Docker's socket serves the container. */
  readonly sites?: readonly string[];
}

interface CachedUnit {
  readonly content: string;
  readonly parsed: ParsedUnit;
}

/**
 * Caches parsed unit files by name and text, so that a reconcile parses only what changed. It keeps
 * two versions per name, because machines have different files during a rollout.
 * {@link UnitModels.keepOnly} drops removed units.
 */
export class UnitModels {
  readonly #cache = new Map<string, readonly CachedUnit[]>();

  get(name: string, unit: { readonly hash?: string; readonly content: string }): ParsedUnit {
    const { content } = unit;
    const cached = this.#cache.get(name) ?? [];
    const known = cached.find((version) => version.content === content);
    if (known !== undefined) return known.parsed;
    const parsed = parseUnit(name, content);
    this.#cache.set(name, [{ content, parsed }, ...cached.slice(0, 1)]);
    return parsed;
  }

  forget(name: string): void {
    this.#cache.delete(name);
  }

  keepOnly(names: { has(name: string): boolean }): void {
    for (const name of this.#cache.keys()) if (!names.has(name)) this.#cache.delete(name);
  }
}

/** A submitted file is checked, pinned and then read from the view, concurrently with others. */
const RECENT_MAX = 16;
const recent: { readonly name: string; readonly content: string; readonly parsed: ParsedUnit }[] =
  [];

/**
 * Parses a unit file for cluster-level use. Machine-specific specifiers stay unexpanded until the
 * unit runs.
 */
export function parseUnit(name: string, content: string): ParsedUnit {
  const known = recent.find((one) => one.name === name && one.content === content);
  if (known !== undefined) return known.parsed;
  const parsed = parseUncached(name, content);
  if (recent.push({ name, content, parsed }) > RECENT_MAX) recent.shift();
  return parsed;
}

function parseUncached(name: string, content: string): ParsedUnit {
  const file = parseUnitFile(content, { file: name });
  const read = isValidUnitName(name) ? readPlacement(parseUnitName(name), file) : NOTHING_READ;
  const checks = isValidUnitName(name) ? readHealth(parseUnitName(name), file) : NO_CHECKS;
  const { unit, diagnostics } = loadUnit(name, file);
  const own = [...read.diagnostics, ...checks.diagnostics];
  const model = own.length > 0 ? undefined : unit;
  const placement = model?.pod ? podPlacement(read.placement, model.pod) : read.placement;

  const composeSection = readComposeSection(file);
  const { project, service, format = 1 } = composeSection ?? {};
  const description = model?.unit.description ?? "";
  const containerName = importContainerName(description);

  // `docker run` writes an [X-Compose] section that names no project.
  const isOfDockerRun = !project && format > 1;
  const labels = model?.container?.labels;
  const isOneOff = labels !== undefined && (isOfDockerRun || ONE_OFF_LABEL in labels);
  const oneOff = importOneOff(description, content);
  const folder = file.values("X-Folder", "Name").at(-1);
  const isScaled = file.values("X-Folder", "Template").length > 0 && !name.includes("@.");
  const ofComposeFile = project && service ? { project, service } : undefined;
  const compose = folder ? { project: folder, service: serviceOfFolderUnit(name) } : ofComposeFile;
  const forbidsRestart = ofComposeFile && file.values("Service", "Restart").at(-1) === "no";
  const sites = sitesOf(model);
  const fixedNames = model?.pod
    ? model.pod.containers.flatMap((one) => fixedNameOf(one.model, parseUnitFile(one.content)))
    : fixedNameOf(model, file);

  return {
    model,
    placement,
    health: checks.health,
    diagnostics: [...diagnostics, ...own],
    ...(composeSection && { composeSection }),
    ...(compose && { compose }),
    ...(ofComposeFile && { isComposeService: true }),
    ...(forbidsRestart && { forbidsRestart }),
    ...(containerName && { containerName }),
    ...(fixedNames.length > 0 && { fixedNames }),
    ...(folder && { folder }),
    ...(isScaled && { isScaled }),
    ...(isOneOff && { isOneOff }),
    ...(oneOff && { oneOff }),
    ...(sites.length > 0 && { sites }),
  };
}

/** The specifiers that differ between the instances of a template, or between their machines. */
const VARYING = /%[bfHiIlmnNq]/;

/** Returns a container's `container_name` or ContainerName=, unless that varies. */
function fixedNameOf(model: UnitModel | undefined, file: UnitFile): string[] {
  const written = file.values("Container", "ContainerName").at(-1) ?? "";
  const own = VARYING.test(written.replaceAll("%%", "")) ? undefined : model?.container?.name;
  const name = importContainerName(model?.unit.description ?? "") ?? own;
  return name ? [name] : [];
}

function sitesOf(model: UnitModel | undefined): string[] {
  if (model?.container === undefined) return [];
  const rules = hostRulesOf(model.container.labels, model.container.environment);
  const secureFirst = rules.toSorted((a, b) => Number(b.isSecure) - Number(a.isSecure));
  // A site often has a second router, which only redirects to HTTPS.
  const urls = new Map<string, string>();
  for (const rule of secureFirst) {
    const site = rule.host + rule.path;
    if (!urls.has(site)) urls.set(site, urlOf(rule));
  }
  return [...urls.values()];
}

/** A pod requests what all of its containers need, unless its own file gives the amount. */
function podPlacement(own: Placement, { containers }: PodSection): Placement {
  const sum: { cpu?: number; memory?: number; tasks?: number } = {};
  for (const { model, content } of containers) {
    const requests = requestsOf(model, readPlacement(model.name, parseUnitFile(content)).placement);
    for (const key of ["cpu", "memory", "tasks"] as const) {
      if (requests[key] !== undefined) sum[key] = (sum[key] ?? 0) + requests[key];
    }
  }
  return { ...own, requests: { ...sum, ...own.requests } };
}

/** Tells whether a file has a `composeSection`, without the cost of parsing it. */
export function isFromCompose(content: string): boolean {
  return /^\[X-Compose\]$/m.test(content);
}

/** Returns false for a file that has no `folder`, without the cost of parsing it. */
export function isFromFolder(content: string): boolean {
  return content.includes("[X-Folder]");
}

/** Returns false for a file that is neither a container nor a pod, without the cost of parsing it. */
export function mayHaveContainers(content: string): boolean {
  return content.includes("[Container]") || content.includes("[Pod]");
}
