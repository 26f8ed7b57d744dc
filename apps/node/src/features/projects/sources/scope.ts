import type { ServiceSelection } from "@flotilla/client";
import type { SourceRecord } from "./records.js";

/**
 * Gives a request without a Compose file the scope that it would have in the project's directory.
 * If the project has no source, the request stays as it is, and selects all services.
 */
export function withSourceScope<Selection extends ServiceSelection>(
  request: Selection,
  source: SourceRecord | undefined,
): Selection {
  const { services: named, scope } = request;
  const hasComposeFile = scope?.active !== undefined;
  const selectsOnlyNamed = named !== undefined && scope === undefined;
  if (source === undefined || hasComposeFile || selectsOnlyNamed) return request;

  // As in Docker, naming a service activates its profiles.
  const namedProfiles = source.services
    .filter(({ service }) => named?.includes(service))
    .flatMap(({ profiles = [] }) => profiles);
  const commandProfiles = scope?.profiles ?? source.defaultProfiles;
  const activeProfiles = new Set([...commandProfiles, ...namedProfiles]);

  const active: string[] = [];
  const inactive: string[] = [];
  for (const { service, profiles } of source.services) {
    if (isActive(profiles, activeProfiles)) active.push(service);
    else inactive.push(service);
  }
  return { ...request, scope: { ...scope, active, inactive } };
}

function isActive(profiles: readonly string[] | undefined, active: ReadonlySet<string>): boolean {
  if (active.has("*")) return true;
  if (profiles === undefined) return false;
  return profiles.length === 0 || profiles.some((profile) => active.has(profile));
}
