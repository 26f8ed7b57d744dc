import { hostRulesOf } from "@flotilla/internal/compose";
import type { ProcessConfig } from "../docker/types.js";

/** A request that a proxy routes. Without a host, it goes to the proxy's default server. */
export interface Site {
  readonly host?: string;
  readonly path: string;
}

/** Returns the sites that a container of Docker declares for a proxy. */
export function sitesOf({ Labels, Env }: ProcessConfig): Site[] {
  const variables = (Env ?? []).map((entry) => entry.split(/=(.*)/s));
  const rules = hostRulesOf(Labels ?? {}, Object.fromEntries(variables));
  return rules.map(({ host, path }) => ({ host, path }));
}

/** Leaves out the repetitions among some sites. */
export function distinctSites(sites: readonly Site[]): Site[] {
  return [...new Map(sites.map((site) => [`${site.host ?? ""}${site.path}`, site])).values()];
}
