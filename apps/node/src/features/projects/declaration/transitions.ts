/** The changes of a declaration. They are pure functions. */

import { isDataPath } from "@flotilla/internal";
import { withoutCheckout } from "@flotilla/internal/compose";
import { byMatchingOrder, isOpenRedirect, routeFor } from "../../../state/units/route-matching.js";
import type { ImportedService } from "./from-units.js";
import {
  type DataEntry,
  type DataId,
  type Declaration,
  dataName,
  deployedUnit,
  type FormerRoute,
  type ProjectSpec,
  type ServiceSpec,
  type Statement,
} from "./records.js";
import { withoutUploadTreatments, withPathsOfFailed, withTreatments } from "./treatments.js";

/** The declaration of a project that was never deployed. */
export const NOTHING_DECLARED: Declaration = {
  applied: { services: [], checkpoints: {} },
  data: [],
  formerRoutes: [],
};

/** The oldest retired data and former routes beyond these numbers are forgotten. */
const RETIRED_MAX = 1_000;
const RETIRED_CHECKOUT_LINKS_MAX = 100;
const FORMER_MAX = 500;

/**
 * Declares services. One with a new definition gets the facts that `statement` has for it, and otherwise
 * keeps its own. The other services stay as they are. The statement's source applies once any service
 * has a new definition, even if the deployment fails later.
 */
export function withDeployed(
  known: Declaration,
  files: readonly ImportedService[],
  statement?: Statement,
): Declaration {
  const { applied } = known;
  const services = new Map(applied.services.map((one) => [one.service, one]));
  const changed = new Set<string>();
  for (const { spec } of files) {
    const before = services.get(spec.service);
    const { profiles, exposed, hostConfig, settings } = before ?? {};
    const freezes = spec.isOfFolder || (before ? before.pause : statement) !== undefined;
    const kept = {
      ...spec,
      ...(profiles && { profiles }),
      ...(exposed && { exposed }),
      ...(hostConfig && { hostConfig }),
      ...(settings && { settings }),
      ...(freezes && { pause: "freeze" as const }),
    };
    const isNew = before?.sourceHash !== spec.sourceHash;
    if (isNew) changed.add(spec.service);
    services.set(spec.service, statement && isNew ? withStated(kept, statement) : kept);
  }
  const spec = statement && changed.size > 0 ? withSource(applied, statement) : applied;
  const current = withoutUploadTreatments({ ...known, applied: spec }, changed);
  return withServices(withData(current, files, statement), [...services.values()]);
}

/** Declares services, and removes all others. */
export function withOnly(known: Declaration, files: readonly ImportedService[]): Declaration {
  const next = withDeployed(known, files);
  const names = new Set(files.map(({ spec }) => spec.service));
  return withServices(
    next,
    next.applied.services.filter(({ service }) => names.has(service)),
  );
}

/** Remembers the machines on which containers can write to paths. `machinesOf` knows where they run. */
export function withMachines(
  known: Declaration,
  machinesOf: (service: ServiceSpec) => readonly string[],
): Declaration {
  const writers = new Map<DataId, ServiceSpec[]>();
  for (const service of known.applied.services) {
    for (const { data, writable } of service.mounts) {
      if (writable) writers.getOrInsert(data, []).push(service);
    }
  }
  const data = known.data.map((entry) => {
    const { id, source } = entry;
    if (source.type !== "path" || !isDataPath(source.path)) return entry;
    const machines = [...new Set(writers.get(id)?.flatMap(machinesOf))].sort();
    return machines.length === 0 ? entry : { ...entry, source: { ...source, machines } };
  });
  return { ...known, data };
}

/**
 * Ends the deployment of a statement. Only its success changes the project's settings, those of services that
 * have kept their files, and removes services. `deployed` are the services that have units.
 */
export function concluded(
  known: Declaration,
  statement: Statement,
  hasSucceeded: boolean,
  deployed: ReadonlySet<string>,
): Declaration {
  if (!hasSucceeded) return withPathsOfFailed(known, statement);

  const leaving = new Set(statement.leaving);
  const services = known.applied.services
    .filter(({ service }) => deployed.has(service) || !leaving.has(service))
    .map((one) => withStated(one, statement));
  const applied = { ...withSource(known.applied, statement), checkpoints: statement.checkpoints };
  const declaration = withServices({ ...known, applied }, services);
  return withTreatments(declaration, statement.paths ?? []);
}

/**
 * Gives services the facts of a statement before they have their new definitions, because a proxy or a
 * timer acts on a new container at once. Only those change that {@link withUnstated} can restore.
 */
export function withAnticipated(
  known: Declaration,
  statement: Statement,
  earlier: ProjectSpec | undefined,
): Declaration {
  return mapRestorable(known, earlier, (service) => withStated(service, statement));
}

/** Gives the services that still have their `earlier` definitions their earlier facts too. */
export function withUnstated(known: Declaration, earlier: ProjectSpec | undefined): Declaration {
  return mapRestorable(known, earlier, (_service, before) => before);
}

function mapRestorable(
  known: Declaration,
  earlier: ProjectSpec | undefined,
  change: (service: ServiceSpec, before: ServiceSpec) => ServiceSpec,
): Declaration {
  const byName = new Map(earlier?.services.map((one) => [one.service, one]));
  const services = known.applied.services.map((service) => {
    const before = byName.get(service.service);
    return before?.sourceHash === service.sourceHash ? change(service, before) : service;
  });
  return { ...known, applied: { ...known.applied, services } };
}

function withSource(applied: ProjectSpec, { source }: Statement): ProjectSpec {
  if (source === undefined) return applied;
  const { source: _replaced, ...spec } = applied;
  return source === null ? spec : { ...spec, source };
}

function withStated(service: ServiceSpec, statement: Statement): ServiceSpec {
  const settings = statement.settings[deployedUnit(service)];
  const stated = statement.profiles.find((one) => one.service === service.service);
  const { exposed: _exposed, hostConfig: _hostConfig, ...unstated } = service;
  return { ...(stated ? { ...unstated, ...stated } : service), ...(settings && { settings }) };
}

/**
 * Adds and updates data. Data that a deployment introduces has its settings even if that one fails.
 * Imported data has its writers stopped, except a folder's: no unit can ask for a freeze.
 */
function withData(
  known: Declaration,
  files: readonly ImportedService[],
  statement: Statement | undefined,
): Declaration {
  const { applied } = known;
  const entries = new Map(known.data.map((entry) => [entry.id, entry]));
  const seen = new Set<DataId>();
  const exclude = new Set(applied.checkpoints.exclude);
  const ofFolder = new Set(files.flatMap(({ spec, data }) => (spec.isOfFolder ? data : [])));
  for (const one of files.flatMap(({ data }) => data)) {
    const before = entries.get(one.id);
    const name = dataName(one.source);
    if (before === undefined && statement?.checkpoints.exclude?.includes(name)) exclude.add(name);
    entries.set(one.id, {
      ...one,
      source: before?.source.type === "path" ? before.source : one.source,
      ...(before?.local && { local: before.local }),
      state: "declared",
      backup: before && seen.has(one.id) ? joinedBackup(before.backup, one.backup) : one.backup,
      pause: ofFolder.has(one) ? "freeze" : (before?.pause ?? (statement ? "freeze" : "stop")),
    });
    seen.add(one.id);
  }
  const checkpoints = {
    ...applied.checkpoints,
    ...(exclude.size > 0 && { exclude: [...exclude] }),
  };
  return { ...known, applied: { ...applied, checkpoints }, data: [...entries.values()] };
}

/** If two services disagree, the first one's choices apply, but the data is backed up. */
export function joinedBackup(
  first: DataEntry["backup"],
  second: DataEntry["backup"],
): DataEntry["backup"] {
  const method = first.method === "none" ? (second.method ?? first.method) : first.method;
  return { ...second, ...first, ...(method && { method }) };
}

/** Replaces the services. Their earlier data is retired, and their earlier routes are remembered. */
function withServices(known: Declaration, given: readonly ServiceSpec[]): Declaration {
  const services = given.toSorted((a, b) => (a.service < b.service ? -1 : 1));
  const earlier = [...known.formerRoutes, ...declaredRoutes(known.applied.services)];
  return {
    ...known,
    applied: { ...known.applied, services },
    data: withRetired(known.data, services),
    formerRoutes: unreplaced(earlier, declaredRoutes(services)).slice(-FORMER_MAX),
  };
}

function withRetired(entries: readonly DataEntry[], services: readonly ServiceSpec[]): DataEntry[] {
  const mounted = new Set(services.flatMap(({ mounts }) => mounts.map(({ data }) => data)));
  // An upload that is a config file is among no service's mounts.
  for (const { id, source, local } of entries) {
    if (source.type !== "upload" || local === undefined) continue;
    if (services.some(({ service }) => service === source.service)) mounted.add(id);
  }

  const isLasting = ({ source }: DataEntry): boolean =>
    source.type === "path"
      ? source.machines.length > 0
      : source.type === "volume" || source.type === "local";
  const retired = entries
    .filter((entry) => !mounted.has(entry.id) && isLasting(entry))
    .map((entry): DataEntry => ({ ...entry, state: "retired" }));

  // Each new checkout retires links, which must not push out the entries of real data.
  const links = retired.filter(
    ({ source }) => source.type === "local" && source.name !== withoutCheckout(source.name),
  );
  const forgotten = new Set(links.slice(0, -RETIRED_CHECKOUT_LINKS_MAX));
  const kept = retired.filter((entry) => !forgotten.has(entry));
  return [...kept.slice(-RETIRED_MAX), ...entries.filter(({ id }) => mounted.has(id))];
}

/** Returns the routes that services declare. */
export function declaredRoutes(services: readonly ServiceSpec[]): FormerRoute[] {
  return services.flatMap(({ service, routes }) => routes.map((rule) => ({ service, rule })));
}

/** Returns the earlier routes whose requests no declared route passes to a backend. */
function unreplaced(
  earlier: readonly FormerRoute[],
  declared: readonly FormerRoute[],
): FormerRoute[] {
  const textOf = ({ rule }: FormerRoute): string => JSON.stringify(rule);
  const same = new Set(declared.map(textOf));
  const gone = earlier.filter((one) => !same.has(textOf(one)) && !isOpenRedirect(one));
  const ordered = gone.length === 0 ? [] : declared.toSorted(byMatchingOrder);
  return gone.filter(({ rule }) => {
    const successor = routeFor(ordered, rule);
    return successor === undefined || isOpenRedirect(successor);
  });
}
