import { boundingSet, ownCapabilities } from "../process/protection.js";
import type { ContainerSpec } from "../runtime.js";

/** Podman's defaults: enough for an entrypoint to change owners and drop privileges. */
const DEFAULT = [
  "CHOWN",
  "DAC_OVERRIDE",
  "FOWNER",
  "FSETID",
  "KILL",
  "NET_BIND_SERVICE",
  "SETFCAP",
  "SETGID",
  "SETPCAP",
  "SETUID",
  "SYS_CHROOT",
];

/** The capabilities of a container, by names such as `CAP_KILL`. */
export interface Capabilities {
  readonly bounding: readonly string[];
  /** The ones added by name. As in podman, users other than root get these. */
  readonly added: readonly string[];
  /** As in Docker, users other than root get capabilities only from their programs' files. */
  readonly isRootOnly?: boolean;
}

interface Confinement {
  readonly isConfined?: boolean;
  readonly mayCreateDevices?: boolean;
}

/**
 * Applies a specification's changes to the defaults. Throws "invalid-argument" for unknown names.
 * `isConfined` says that the container's capabilities cannot reach an unfiltered network, and
 * `mayCreateDevices` that it could not open a device node of its own making.
 */
export function capabilitiesOf(
  { capabilities = {}, rawSockets, dockerDefaults }: ContainerSpec,
  { isConfined = false, mayCreateDevices = false }: Confinement = {},
): Capabilities {
  const defaults = [
    ...DEFAULT,
    ...(rawSockets && (isConfined || dockerDefaults) ? ["NET_RAW"] : []),
    ...(dockerDefaults ? ["AUDIT_WRITE"] : []),
    ...(dockerDefaults && mayCreateDevices ? ["MKNOD"] : []),
  ];
  const { add = [], drop = [] } = capabilities;
  const isAll = (name: string): boolean => /^(?:CAP_)?ALL$/i.test(name);
  const named = add.filter((name) => !isAll(name));
  const droppedCapabilities = drop.filter((name) => !isAll(name));
  const base = add.some(isAll) ? ownCapabilities() : drop.some(isAll) ? [] : defaults;
  return {
    bounding: boundingSet({ droppedCapabilities }, [...base, ...named]),
    added: boundingSet({ droppedCapabilities }, named),
    ...(dockerDefaults === "exact" && { isRootOnly: true }),
  };
}

/** The `process.capabilities` object of the OCI runtime specification. */
export function capabilitySets({ bounding, added, isRootOnly }: Capabilities, uid: number): object {
  // Without ambient capabilities, execve clears the sets of a user other than root.
  const held = uid === 0 || isRootOnly ? bounding : added;
  const ambient = uid === 0 || isRootOnly ? [] : added;
  return { bounding, effective: held, permitted: held, inheritable: ambient, ambient };
}
