/** Reads what an `up` or a rollback declares besides its unit files. */
import {
  type Declaration,
  importServices,
  inPlaceByData,
  policyAfter,
  type ServiceSettings,
  type Statement,
  type StoredRevision,
  settingsOf,
} from "../../projects/index.js";
import type { DefinedService, UnattendedUp } from "../plan/request.js";
import type { Parts } from "./parts.js";

type Source = Pick<Parts, "view" | "models" | "ownership">;

/** Returns the statement of an `up`. It has settings only for the services that the request deploys. */
export function statementOfUp(
  project: string,
  request: UnattendedUp,
  declaration: Declaration,
  source: Source,
): Statement {
  // A derived `up` overrides some settings, for itself only.
  if (request.isDerived) return { ...nothingStated(declaration), leaving: request.remove ?? [] };
  const { services, declared = [], remove = [], retire = [], checkpointPolicy } = request;
  const settings = services.map((service) => {
    const isKnown = isOptOutKnown(service, request, declaration);
    return [service.unit, { ...statedSettings(service), ...(isKnown && { isOptOutKnown: true }) }];
  });
  return {
    settings: Object.fromEntries(settings),
    profiles: withProfiles(declared),
    checkpoints: policyAfter(project, checkpointPolicy, services, declaration, source),
    ...(request.paths && {
      paths: request.paths,
      inPlace: inPlaceByData(request.paths, importServices(project, services)),
    }),
    leaving: [...remove, ...retire, ...(request.partial ? [] : undeclared(request, declaration))],
  };
}

/** Returns the statement of a rollback. A revision that was stored without `spec` leaves the settings alone. */
export function statementOfRevision(
  project: string,
  { spec, groups }: StoredRevision,
  removed: readonly string[],
  declaration: Declaration,
  source: Source,
): Statement {
  if (spec === undefined) return { ...nothingStated(declaration), leaving: removed, source: null };
  return {
    settings: settingsOf(spec).services,
    profiles: withProfiles(spec.services),
    checkpoints: policyAfter(project, spec.checkpoints, groups, declaration, source),
    leaving: removed,
    source: spec.source ?? null,
  };
}

function nothingStated({ applied: { checkpoints } }: Declaration): Statement {
  return { settings: {}, profiles: [], checkpoints, leaving: [] };
}

function statedSettings(service: DefinedService): ServiceSettings {
  const { update, restartsAfter = [], onePerMachine, backups = [] } = service;
  const { onDemand, onDemandMembers = [] } = service;
  return {
    ...(update && { update }),
    ...(restartsAfter.length > 0 && { restartsAfter }),
    ...(onePerMachine && { onePerMachine }),
    ...(onDemand && { onDemand }),
    ...(onDemandMembers.length > 0 && { onDemandMembers }),
    ...(backups.length > 0 && { backups }),
  };
}

/** Every client that sends a source also writes opt-outs. A file that is kept does not get one. */
function isOptOutKnown(
  { unit, recreate }: DefinedService,
  request: UnattendedUp,
  { applied }: Declaration,
): boolean {
  if (recreate !== "never") return request.source !== undefined;
  return settingsOf(applied).services[unit]?.isOptOutKnown === true;
}

function withProfiles(services: NonNullable<UnattendedUp["declared"]>): Statement["profiles"] {
  return services.flatMap(({ service, profiles, ...shown }) =>
    profiles ? { service, profiles, ...shown } : [],
  );
}

/**
 * Returns the project's services that the Compose file no longer has. If the request has no
 * `declared`, all without a profile count, unless they are deployed.
 */
function undeclared({ declared }: UnattendedUp, { applied }: Declaration): string[] {
  const names = new Set(declared?.map(({ service }) => service));
  return applied.services
    .filter(({ service, profiles = [] }) => (declared ? !names.has(service) : !profiles.length))
    .map(({ service }) => service);
}
