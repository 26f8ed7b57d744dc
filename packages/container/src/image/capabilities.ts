import { boundingSet, ownCapabilities } from "../process/protection.js";
import type { ContainerSpec } from "../runtime.js";

/** Podman's defaults: enough for an entrypoint to change owners and drop privileges. */
const DEFAULT = [
  ...["CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "NET_BIND_SERVICE", "SETFCAP"],
  ...["SETGID", "SETPCAP", "SETUID", "SYS_CHROOT"],
];

/** The capabilities of a container, by names such as `CAP_KILL`. */
export interface Capabilities {
  readonly bounding: readonly string[];
  /** The ones added by name. As in podman, users other than root get these. */
  readonly added: readonly string[];
}

/**
 * Applies a specification's changes to the defaults. Throws "invalid-argument" for unknown names.
 * `isConfined` says that the container's capabilities cannot reach an unfiltered network.
 */
export function capabilitiesOf(
  { capabilities = {}, rawSockets }: ContainerSpec,
  isConfined = false,
): Capabilities {
  const defaults = rawSockets && isConfined ? [...DEFAULT, "NET_RAW"] : DEFAULT;
  const { add = [], drop = [] } = capabilities;
  const isAll = (name: string): boolean => /^(?:CAP_)?ALL$/i.test(name);
  const named = add.filter((name) => !isAll(name));
  const droppedCapabilities = drop.filter((name) => !isAll(name));
  const base = add.some(isAll) ? ownCapabilities() : drop.some(isAll) ? [] : defaults;
  return {
    bounding: boundingSet({ droppedCapabilities }, [...base, ...named]),
    added: boundingSet({ droppedCapabilities }, named),
  };
}

/** The `process.capabilities` object of the OCI runtime specification. */
export function capabilitySets({ bounding, added }: Capabilities, uid: number): object {
  const held = uid === 0 ? bounding : added;
  const ambient = uid === 0 ? [] : added;
  return { bounding, effective: held, permitted: held, inheritable: ambient, ambient };
}
