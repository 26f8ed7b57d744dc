import { deployedSpec, withSourceScope } from "../../projects/index.js";
import type { Request } from "../plan/request.js";
import type { Parts } from "./parts.js";

/** Makes a request without a Compose file select what it would select in the project's directory. */
export function withDefaultSelection(
  project: string,
  request: Request,
  cluster: Pick<Parts, "view" | "models" | "ownership">,
): Request {
  // `up` always has its files, and `down` removes the services of all profiles.
  if (request.action === "up" || request.action === "down") return request;

  const { source, services } = deployedSpec(project, cluster);
  if (request.action === "rollback") {
    if (source === undefined || request.isUnattended) return request;
    return { ...request, profiles: request.profiles ?? source.defaultProfiles };
  }

  // A command for single containers ignores profiles.
  if (request.units !== undefined) return request;
  // Only a request with a scope is refused if there is nothing to start.
  if (services.length === 0 && request.scope === undefined) return request;
  return withSourceScope(request, source);
}
