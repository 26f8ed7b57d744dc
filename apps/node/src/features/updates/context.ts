import type { KeyValue } from "@flotilla/kv";
import { type PublicKey, UpdateError } from "@flotilla/update";
import type { Logger } from "pino";
import { NodeError } from "../../errors.js";
import type { RegistryKeys } from "../../state/keys.js";
import type { Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** The name of the only `update` record, and of the only `storedFormat` record. */
export const LATEST = "latest";

export type Update = Records["update"];
export type Report = Records["updateReport"];

/** The parts of the daemon that all of the update code uses. */
export interface UpdateContext {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly machineId: string;
  readonly log: Logger;
}

export function latestUpdate(view: ClusterView): Update | undefined {
  return view.records.update.get(LATEST)?.value;
}

/** The newest format in which anything may be stored, in the cluster or in a data directory. */
export function storedFormat(view: ClusterView): number {
  return view.records.storedFormat.get(LATEST)?.value.usable ?? 1;
}

export function trustedKeys(view: ClusterView): PublicKey[] {
  return [...view.records.updateKey].map(([id, { value }]) => ({ id, pem: value.pem }));
}

export function conflict(message: string, hint: string): NodeError {
  return new NodeError("update-conflict", message, { hint });
}

const HINTS: Partial<Record<UpdateError["code"], string>> = {
  "no-trusted-key": "trust the signer's public key with flotilla update trust FILE",
  "invalid-release": "flotilla update sign makes a release from an archive",
};

/** Rethrows an UpdateError as an error of the API. */
export function refuse(error: unknown): never {
  if (!UpdateError.is(error)) throw error;
  const hint = error.hint ?? HINTS[error.code];
  throw new NodeError("bad-request", error.message, { cause: error, ...(hint && { hint }) });
}
