import { messageOf } from "@flotilla/internal";
import { NodeError } from "../../errors.js";
import type { Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { TransportKey } from "./transport-key.js";

/** The name of the record that identifies the cluster key. */
export const CURRENT_KEY = "current";

/** A running machine that may hold the cluster key. */
export type Manager = Records["secretManager"] & { readonly id: string };

/** A request from one machine to a manager. */
interface ManagerRequest {
  readonly machine: string;
  /** The manager waits until its view has this revision, which includes the sender's public key. */
  readonly revision: number;
}

/** A request for a cluster key; by default the current one. */
export interface KeyRequest extends ManagerRequest {
  readonly keyId?: string;
}

/** A request for one version of a secret or config file, such as `secret:db/3-9f2c1a7e`. */
export interface ValueRequest extends ManagerRequest {
  readonly id: string;
}

/** Sends a request to a manager. Resolves to the reply, which is wrapped for the sender. */
export type AskManager = (
  manager: string,
  what: "key" | "values",
  request: KeyRequest | ValueRequest,
  signal: AbortSignal,
) => Promise<string>;

/** The ID of the cluster key; undefined before its first use. */
export function currentKeyId(view: ClusterView): string | undefined {
  return view.records.secretKey.get(CURRENT_KEY)?.value.id;
}

/** The IDs of the keys that rotations have replaced. Their values stay readable. */
export function retiredKeyIds(view: ClusterView): readonly string[] {
  return view.records.secretKey.get(CURRENT_KEY)?.value.retired ?? [];
}

/** Whether a manager has a key on disk. */
export function hasKey({ keyId, otherKeyIds = [] }: Manager, id: string | undefined): boolean {
  return id !== undefined && (keyId === id || otherKeyIds.includes(id));
}

/**
 * The running managers: the members of the store or, with an external store, the machines that may
 * lead the engine.
 */
export function managersOf(view: ClusterView): Manager[] {
  const all = [...view.records.secretManager].flatMap(([id, { value }]) => {
    // The record of a demoted or removed machine stays for as long as its lease.
    const member = view.records.member.get(id)?.value;
    return member?.removed || member?.role === "worker" ? [] : [{ ...value, id }];
  });
  const embedded = all.filter((manager) => manager.embedded);
  return embedded.length > 0 ? embedded : all;
}

/** The running managers that have a key on disk; by default the cluster key. */
export function keyHolders(
  view: ClusterView,
  id: string | undefined = currentKeyId(view),
): Manager[] {
  return managersOf(view).filter((manager) => hasKey(manager, id));
}

/** The error for a cluster in which no manager has the key, or none that has it answers. */
export function missingKey(view: ClusterView, cause?: unknown): NodeError {
  const detail = cause === undefined ? "" : ` (${messageOf(cause)})`;
  const message = `no reachable manager has the cluster key ${currentKeyId(view)}${detail}`;
  return new NodeError("unit-differs", message, {
    cause,
    hint: "start a manager that has it or, after a restore, run `flotilla secret key import FILE`; if the key is lost, run `flotilla secret key reset`",
  });
}

/**
 * Asks the managers that hold the key until one answers, and rejects with the last error. Each machine
 * starts with a different one, which spreads the load.
 */
export async function askKeyHolders(
  view: ClusterView,
  transport: TransportKey,
  label: string,
  ask: (manager: string) => Promise<string>,
  holders: readonly Manager[] = keyHolders(view),
): Promise<Buffer> {
  const first = transport.publicKey.charCodeAt(20) % Math.max(1, holders.length);
  let failure: unknown = missingKey(view);
  for (const { id, publicKey } of [...holders.slice(first), ...holders.slice(0, first)]) {
    try {
      const value = transport.unwrap(publicKey, label, await ask(id));
      if (value !== undefined) return value;
      failure = new NodeError("machine-unreachable", `cannot verify the reply of manager ${id}`);
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}
