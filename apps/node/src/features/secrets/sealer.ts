import type { RegistryKeys } from "../../state/keys.js";
import { type ClusterKey, keyIdOf, seal, unseal } from "./cluster-key.js";

/**
 * Encrypts values for the store. A value is bound to its store key, which must be below the private
 * prefix, and is stored there as it is. So a rotation can find and encrypt again every value, whichever
 * feature wrote it. Works on managers, once the node is up.
 */
export interface Sealer {
  /** Creates the cluster key on first use. Resolves once the key survives the loss of one manager. */
  seal(storeKey: string, value: Uint8Array): Promise<Uint8Array>;
  /** Rejects with NodeError if the cluster key is missing, or if the store key or the data differs. */
  unseal(storeKey: string, sealed: Uint8Array): Promise<Uint8Array>;
}

/** Release 0a7e35ad gave these folders labels of their own. Every other label is the value's path. */
const RELEASED_LABELS: Readonly<Record<string, string>> = {
  "values/": "",
  "registry-logins/": "registry-login/",
  "alert-urls/": "the URL of receiver ",
};

/** Returns the label that is authenticated with the value of a store key. */
export function labelOf({ privatePrefix }: RegistryKeys, storeKey: string): string {
  if (!storeKey.startsWith(privatePrefix)) {
    throw new Error(`cannot encrypt for ${storeKey}: it is no store key below ${privatePrefix}`);
  }
  const path = storeKey.slice(privatePrefix.length);
  const folder = path.slice(0, path.indexOf("/") + 1);
  return (RELEASED_LABELS[folder] ?? folder) + path.slice(folder.length);
}

/** Encrypts a value for a store that no node uses. */
export function sealWith(
  clusterKey: ClusterKey,
  keys: RegistryKeys,
  storeKey: string,
  value: Uint8Array,
): Buffer {
  return seal(clusterKey, labelOf(keys, storeKey), value);
}

/** Decrypts a stored value without a running node, with whichever of these keys encrypted it. */
export function unsealWith(
  clusterKeys: readonly [ClusterKey, ...ClusterKey[]],
  keys: RegistryKeys,
  storeKey: string,
  sealed: Uint8Array,
): Buffer {
  const key = clusterKeys.find(({ id }) => id === keyIdOf(sealed)) ?? clusterKeys[0];
  return unseal(key, labelOf(keys, storeKey), sealed);
}
