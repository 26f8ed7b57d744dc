import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import type { Logger } from "pino";
import { SnapshotWatch } from "../api/auth/snapshot-watch.js";
import type { PolicyContext } from "../api/auth/store/policy-context.js";
import { StoreAuthorizer } from "../api/auth/store/store-authorizer.js";
import { exposedListeners } from "../config/api-access.js";
import {
  type MisspeltVariable,
  missesClientTls,
  misspeltVariables,
} from "../config/misspelt-variables.js";
import type { Config } from "../config/options.js";
import { claimOf } from "../state/membership/identity.js";

/** The access settings derived from the configuration, for requests to and from this machine. */
export interface MachineAccess {
  readonly authorizer: SnapshotWatch;
  /** The machine is a worker of the built-in CA. */
  readonly isWorker: boolean;
  /** The store is an etcd that others run. */
  readonly isForeign: boolean;
  readonly misspelt: readonly MisspeltVariable[];
}

/** Sets up the store's authorizer, and logs open listeners and misspelt variables. */
export function machineAccess(
  config: Config,
  { keys, models, view }: Omit<PolicyContext, "domain">,
  log: Logger,
): MachineAccess {
  const misspelt = misspeltVariables(process.env);
  for (const { name, suggestion } of misspelt) {
    if (suggestion === undefined) continue;
    log.error(
      { hint: `did you mean ${suggestion}?` },
      `${name} is not a setting and has no effect`,
    );
  }
  for (const { what, hint } of exposedListeners(config)) log.warn({ hint }, what);
  const trustsNetwork = !missesClientTls(config, misspelt);
  const isRemote = config.store !== "embedded";
  const isForeign = isRemote && machineRoleOf(config["store-cert-file"]) === undefined;
  return {
    authorizer: new SnapshotWatch(
      new StoreAuthorizer({ keys, view, models, domain: config.domain, trustsNetwork }),
    ),
    isWorker: isForeign ? machineRoleOf(config["api-cert-file"]) === "worker" : isRemote,
    isForeign,
    misspelt,
  };
}

function machineRoleOf(certificateFile: string): string | undefined {
  try {
    const claim = claimOf(new X509Certificate(readFileSync(certificateFile)));
    return claim.kind === "machine" ? claim.role : undefined;
  } catch {
    // The code that uses the file reports why it is unusable.
    return undefined;
  }
}
