import * as v from "valibot";
import type { Server, ServerState, ServerTags } from "../providers/provider.js";

/** The fields of Nova's server that the provider reads. */
export interface NovaServer {
  readonly id: string;
  readonly status: string;
  /** Absent, like the name, if the server's cell does not answer. */
  readonly metadata?: Readonly<Record<string, unknown>> | undefined;
  readonly name?: string | undefined;
  readonly "OS-EXT-STS:task_state"?: string | null | undefined;
  readonly fault?: { readonly message: string } | null | undefined;
}

export const NOVA_SERVER: v.GenericSchema<NovaServer> = v.object({
  id: v.string(),
  status: v.string(),
  metadata: v.optional(v.record(v.string(), v.unknown())),
  name: v.optional(v.string()),
  "OS-EXT-STS:task_state": v.nullish(v.string()),
  fault: v.nullish(v.object({ message: v.string() })),
});

/** Any other status, such as `MIGRATING` or `UNKNOWN`, is no reason to replace a server. */
const STATES: ReadonlyMap<string, ServerState> = new Map([
  ["BUILD", "starting"],
  ["REBUILD", "starting"],
  ["REBOOT", "starting"],
  ["HARD_REBOOT", "starting"],
  ["SHUTOFF", "stopped"],
  ["PAUSED", "stopped"],
  ["SUSPENDED", "stopped"],
  ["RESCUE", "stopped"],
  ["SHELVED", "stopped"],
  ["SHELVED_OFFLOADED", "stopped"],
  ["ERROR", "failed"],
]);

/** Tags are stored as metadata, which every version of Nova sets together with the server. */
export function toMetadata({ cluster, pool, request }: ServerTags): Record<string, string> {
  return { "flotilla-cluster": cluster, "flotilla-pool": pool, "flotilla-request": request };
}

/** Undefined unless the server has all three tags. */
export function tagsOf({ metadata = {} }: NovaServer): ServerTags | undefined {
  const [cluster, pool, request] = ["cluster", "pool", "request"]
    .map((name) => metadata[`flotilla-${name}`])
    .map((value) => (typeof value === "string" && /^[a-z0-9-]{1,40}$/.test(value) ? value : ""));
  return cluster && pool && request ? { cluster, pool, request } : undefined;
}

/** A soft-deleted server is off, and Nova reclaims it without another request. */
export function isGone({ status }: NovaServer): boolean {
  return status === "DELETED" || status === "SOFT_DELETED";
}

export function toServer(
  server: NovaServer,
  tags: ServerTags,
  clean: (text: string) => string,
): Server {
  const isDeleting = /^(soft-)?deleting$/.test(server["OS-EXT-STS:task_state"] ?? "");
  const state = isDeleting ? "deleting" : (STATES.get(server.status) ?? "running");
  const fault = state === "failed" && { fault: clean(server.fault?.message ?? "no reason given") };
  return { id: server.id, name: server.name ?? "", tags, state, ...fault };
}
