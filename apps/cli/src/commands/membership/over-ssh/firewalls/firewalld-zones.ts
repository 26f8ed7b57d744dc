// Reads firewalld's zones from the output of firewall-cmd. See firewalld.zones(5) and
// firewalld.richlanguage(5).

/** Traffic that a zone accepts. Without `service`, `protocol` and `port`, that is all traffic. */
export interface Permit {
  /** `ipv4` or `ipv6` */
  readonly family?: string | undefined;
  /** As in {@link Zone.sources}. */
  readonly source?: string | undefined;
  /** The permit is for all sources but `source`. */
  readonly isInverted?: boolean;
  readonly destination?: string | undefined;
  readonly service?: string | undefined;
  readonly protocol?: string | undefined;
  /** `PORT` or `FIRST-LAST` */
  readonly port?: string | undefined;
}

/** A zone of the running or of the permanent configuration. */
export interface Zone {
  readonly name: string;
  /** A zone with a lower number gets a packet first. */
  readonly priority: number;
  /** A final `+` stands for any text. */
  readonly interfaces: readonly string[];
  /** Each is an address, a network, a MAC address or `ipset:NAME`. */
  readonly sources: readonly string[];
  /** From its target, its services, ports and protocols, and its rich rules. */
  readonly permits: readonly Permit[];
  readonly richRules: readonly string[];
}

/** A zone's name, which needs no quotes in a shell, and then its indented settings. */
const ZONE = /^(?<name>[\p{L}\p{N}_/-]+)(?: \(.*\))?\n(?<settings>(?:[ \t].*\n?)+)/gmu;

/** firewalld prints the parts of a rule in this order. Rules with other parts open no port. */
const ACCEPTING_RULE = new RegExp(
  [
    '^rule(?: priority="-?\\d+")?(?: family="(?<family>\\w+)")?',
    '(?: source(?<not> NOT)? (?<kind>address|mac|ipset)="(?<source>[^"]+)")?',
    '(?: destination address="(?<destination>[^"]+)")?',
    '(?: service name="(?<service>[^"]+)"',
    '| port port="(?<port>[^"]+)" protocol="(?<portProtocol>\\w+)"',
    '| protocol value="(?<protocol>\\w+)")?',
    "(?: (?:log|nflog|audit)\\b.*)? accept(?: limit .*)?$",
  ].join(""),
);

/** Parses the output of `--list-all-zones`. */
export function parseZones(listing: string): Zone[] {
  return [...listing.matchAll(ZONE)].map(({ groups = {} }) => {
    const { name = "", settings = "" } = groups;
    const richRules = settings.match(/(?<=^\t)rule .*/gm) ?? [];
    const acceptsAll = valuesOf(settings, "target").includes("ACCEPT");
    return {
      name,
      priority: Number(valuesOf(settings, "ingress-priority")[0] ?? 0),
      interfaces: valuesOf(settings, "interfaces"),
      sources: valuesOf(settings, "sources"),
      permits: acceptsAll ? [{}] : [...parsePermits(settings), ...richRules.flatMap(permitOfRule)],
      richRules,
    };
  });
}

/** Parses the settings of a zone, or the output of `--info-service`. */
export function parsePermits(settings: string): Permit[] {
  const services = [...valuesOf(settings, "services"), ...valuesOf(settings, "includes")];
  const ports = valuesOf(settings, "ports").map((value) => value.split("/"));
  // Such a service is for a multicast address, as mdns is.
  if (valuesOf(settings, "destination").length > 0) return [];
  return [
    ...services.map((service) => ({ service })),
    ...ports.map(([port, protocol]) => ({ port, protocol })),
    ...valuesOf(settings, "protocols").map((protocol) => ({ protocol })),
  ];
}

function valuesOf(settings: string, key: string): string[] {
  const [, values = ""] = new RegExp(`^  ${key}:(.*)$`, "m").exec(settings) ?? [];
  return values.split(" ").filter(Boolean);
}

function permitOfRule(rule: string): Permit[] {
  const parts = ACCEPTING_RULE.exec(rule)?.groups;
  if (parts === undefined) return [];
  const { family, not, kind, source, destination, service, port, portProtocol, protocol } = parts;
  return [
    {
      family,
      source: kind === "ipset" ? `ipset:${source}` : source,
      isInverted: not !== undefined,
      destination,
      service,
      protocol: portProtocol ?? protocol,
      port,
    },
  ];
}
