import { type HostRule, hostRulesOf } from "@flotilla/internal/compose";
import type { ProcessConfig } from "../docker/types.js";

/** Returns the sites that a container of Docker declares for a proxy. */
export function sitesOf({ Labels, Env }: ProcessConfig): Pick<HostRule, "host" | "path">[] {
  const variables = (Env ?? []).map((entry) => entry.split(/=(.*)/s));
  const rules = hostRulesOf(Labels ?? {}, Object.fromEntries(variables));
  return rules.map(({ host, path }) => ({ host, path }));
}
