import { messageOf } from "@flotilla/internal";
import { NodeError } from "../../errors.js";
import type { ValueGuard } from "../secrets/index.js";
import type { ClusterRoutes } from "./cluster-routes.js";
import { readHtpasswd } from "./htpasswd.js";

/** Refuses a value that would close the routes whose `basic-auth=` names its secret. */
export function usersGuard(
  routes: ClusterRoutes,
  mayUse: (unit: string, secret: string) => boolean,
): ValueGuard {
  return (kind, name, value) => {
    if (kind !== "secret") return;
    const naming = routes.table().routes.filter(({ rule }) => rule.basicAuth === name);
    if (!naming.some(({ claims }) => claims.every(({ unit }) => mayUse(unit, name)))) return;
    try {
      readHtpasswd(value);
    } catch (error) {
      const message = `cannot set secret ${name}: a route has it as basic-auth, but ${messageOf(error)}`;
      throw new NodeError("bad-request", message, {
        hint: `store the lines that htpasswd -nB USER prints; to refuse all users, run flotilla secret rm ${name}`,
      });
    }
  };
}
