// These settings of a container's network are a label, and not options of Network=. Deployed units
// contain the label, so its format must not change.

/** The settings in a container's label `flotilla.network.NAME`. */
export interface NetworkLabel {
  /** The network has the container's default route. */
  readonly gateway?: boolean;
  /** The container reaches no other container through the network, and none reaches it. */
  readonly isolated?: boolean;
  /** If the network has its default route, the container cannot connect to other hosts. */
  readonly noOutbound?: boolean;
  /** Informs projects that join the network: its containers expect the real addresses of IPv6 clients. */
  readonly ipv6?: boolean;
  /** Informs projects that join the network: the address of the published ports that name none. */
  readonly hostIp?: string;
}

const PREFIX = "flotilla.network.";
const HOST_IP = "host-ip=";
const FLAGS = [
  ["gateway", "gateway"],
  ["isolated", "isolated"],
  ["noOutbound", "no-outbound"],
  ["ipv6", "ipv6"],
] as const;

/**
 * Returns the value of Label= for a network's settings, or undefined if none is set.
 *
 * @example
 * ```ts
 * formatNetworkLabel("lan", { gateway: true }); // "flotilla.network.lan=gateway"
 * ```
 */
export function formatNetworkLabel(network: string, settings: NetworkLabel): string | undefined {
  const words: string[] = FLAGS.filter(([field]) => settings[field]).map(([, word]) => word);
  if (settings.hostIp !== undefined) words.push(HOST_IP + settings.hostIp);
  return words.length > 0 ? `${PREFIX}${network}=${words.join(",")}` : undefined;
}

/**
 * Reads a network's settings from a container's labels. It ignores unknown words.
 *
 * @example
 * ```ts
 * readNetworkLabel({ "flotilla.network.lan": "gateway" }, "lan"); // { gateway: true }
 * ```
 */
export function readNetworkLabel(
  labels: Readonly<Record<string, string>>,
  network: string,
): NetworkLabel {
  const words = labels[PREFIX + network]?.split(",") ?? [];
  const flags = FLAGS.filter(([, word]) => words.includes(word)).map(([field]) => [field, true]);
  const hostIp = words.find((word) => word.startsWith(HOST_IP))?.slice(HOST_IP.length);
  return { ...Object.fromEntries(flags), ...(hostIp && { hostIp }) };
}
