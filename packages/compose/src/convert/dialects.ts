// A dialect is the output of one release's converter. This converter can write all of them, so that it
// recognises a service whose input has not changed since an earlier release deployed it.

/** A part of the converter's output that some release did not write for the same input. */
export type Addition =
  /** The `container_name` in the description. */
  | "container-name"
  /** The labels with the limits of `logging`. */
  | "log-limits"
  /** A line of VolumePolicy= for each mount of a volume whose parts have different settings. */
  | "policy-per-mount"
  /** The label that opens published ports over IPv6. */
  | "ipv6-ports"
  /** The address 0.0.0.0 of a published port, which keeps it closed over IPv6. */
  | "wildcard-address"
  /** The subnet of a bridge network. */
  | "subnets"
  /** The labels with the settings of networks. */
  | "network-labels"
  /** The default route on another network than the first. */
  | "gateway-priority"
  /** `enable_icc`, `enable_ip_masquerade`, and the `internal` of an external network. */
  | "network-isolation"
  /** Ports that stay closed over IPv6, on a network with `enable_ipv6`. */
  | "closed-ipv6"
  /** The address of `host_binding_ipv4` in published ports. */
  | "host-binding"
  /** LogDriver=none, for the logging driver `none`. */
  | "no-log"
  /** Restart=no, for a file that says so. Such a service stays stopped if its machine goes down. */
  | "no-restart";

/** The way in which a converter writes units. */
export interface Dialect {
  /** The value of Format=. Format 1 has no such line. */
  readonly format: number;
  /** The additions that came later. */
  readonly lacks: readonly Addition[];
}

/** The dialect of new and changed services. */
export const CURRENT_DIALECT: Dialect = { format: 5, lacks: [] };

const SINCE_0_7: readonly Addition[] = ["no-log", "no-restart"];
const SINCE_0_6: readonly Addition[] = [
  ...SINCE_0_7,
  "network-labels",
  "gateway-priority",
  "network-isolation",
  "closed-ipv6",
  "host-binding",
];
const ADDRESSES: readonly Addition[] = [...SINCE_0_6, "ipv6-ports", "wildcard-address", "subnets"];
const SINCE_0_5: readonly Addition[] = [...ADDRESSES, "log-limits", "policy-per-mount"];

/**
 * All dialects, newest first. Existing rows never change. To change the output for an input that a release
 * accepts, raise the current format, keep a row for the former one, and test `format` in the writer.
 * No other row may have the current format, or an edit that only calls for an addition would not apply.
 */
export const DIALECTS: readonly Dialect[] = [
  CURRENT_DIALECT,
  { format: 4, lacks: SINCE_0_7 },
  { format: 3, lacks: SINCE_0_6 },
  // 0.5.0 left subnets out while a machine was older.
  { format: 3, lacks: ADDRESSES },
  { format: 3, lacks: SINCE_0_5 },
  // The containers of a project's copy have no names.
  { format: 3, lacks: [...SINCE_0_5, "container-name"] },
  { format: 2, lacks: SINCE_0_5 },
  { format: 2, lacks: [...SINCE_0_5, "container-name"] },
  { format: 1, lacks: [...SINCE_0_5, "container-name"] },
];

/** The additions that affect only managed keys, so that a unit gets them without a restart. */
const MANAGED: readonly Addition[] = ["policy-per-mount"];

/** Returns the dialect that a unit has after a change in place: its managed keys have the current form. */
export function withCurrentManagedKeys({ format, lacks }: Dialect): Dialect {
  return { format, lacks: lacks.filter((addition) => !MANAGED.includes(addition)) };
}
