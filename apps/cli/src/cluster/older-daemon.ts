import { ClientError } from "@flotilla/client";
import { CliError } from "../errors.js";

/** Rethrows an error of a route of projects. If the daemon lacks the route, the error says so. */
export function refuseOlderDaemon(error: unknown): never {
  if (!ClientError.is(error) || error.reason !== "no-such-route") throw error;
  throw new CliError("this version of flotillad keeps no projects", {
    hint: "upgrade the cluster; flotilla history and flotilla rollback work on single services",
    cause: error,
  });
}
