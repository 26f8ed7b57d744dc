import type { BackupRepository, BackupRepositoryChange } from "@flotilla/client";
import { NodeError } from "../../errors.js";
import { hostOf } from "./location.js";

/** The variables that are no credentials of a server. */
const GENERAL = /^((HTTPS?|NO)_PROXY|RESTIC_(COMPRESSION|PACK_SIZE))$/;

/** Returns the repository after a change. Throws NodeError if it has no location or password. */
export function changedRepository(
  stored: BackupRepository | undefined,
  change: BackupRepositoryChange = {},
): BackupRepository {
  const { location = stored?.location, password = stored?.password } = change;
  if (location === undefined || password === undefined) {
    const missing = location === undefined ? "repository" : "password";
    throw new NodeError("bad-request", `cannot configure backups: the cluster has no ${missing}`, {
      hint: "run flotilla backup configure REPOSITORY --password-file FILE",
    });
  }

  // A server must not be sent the credentials of another one.
  const isSameServer = stored !== undefined && serverOf(stored.location) === serverOf(location);
  const named = { ...change.environment, ...change.files };
  const isKept = (name: string): boolean =>
    !Object.hasOwn(named, name) && (isSameServer || GENERAL.test(name));
  const changed = (part: "environment" | "files"): Record<string, string> => {
    const kept = Object.entries(stored?.[part] ?? {}).filter(([name]) => isKept(name));
    const given = Object.entries(change[part] ?? {}).flatMap(([name, value]) =>
      value === null ? [] : [[name, value] as const],
    );
    return Object.fromEntries([...kept, ...given]);
  };
  return { location, password, environment: changed("environment"), files: changed("files") };
}

/** Returns restic's backend, and the host if the location names one. */
function serverOf(location: string): string {
  const backend = /^\w+:/.exec(location)?.[0] ?? "";
  return backend + (hostOf(location) ?? "");
}
