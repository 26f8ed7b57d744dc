// The server, its project and the targets that each source tries.

/** The server's addresses on its two interfaces, and those of its neighbours there. */
export const PUBLIC = { server: "10.77.0.1", ipv6: "2001:db8::1", neighbour: "10.77.0.2" };
export const PRIVATE = { server: "192.168.50.1", neighbour: "192.168.50.2" };
export const SUBNET_GATEWAY = "192.168.90.1";

export const PROBE = ["perl", "/probe.pl"];
export const onAll = (...ports: number[]): string[] =>
  ports.flatMap((port) => [`tcp/0.0.0.0/${port}`, `udp/0.0.0.0/${port}`]);

/** The ports of the server. A published one has its entry of `ports`, and a host service its address. */
const PUBLISHED = {
  "published-on-all": "8001:80",
  "published-udp": "8001:80/udp",
  "published-on-loopback": "127.0.0.1:8002:80",
  "published-udp-on-loopback": "127.0.0.1:8002:80/udp",
  "published-on-public": `${PUBLIC.server}:8003:80`,
  "published-on-private": `${PRIVATE.server}:8004:80`,
  "published-on-ipv6": "[::]:8005:80",
  "published-on-ipv4": "0.0.0.0:8006:80",
  "published-range": "8010-8011:82-83",
};
const HOST_SERVICES = {
  "host-on-all": "tcp/0.0.0.0/9001",
  "host-udp": "udp/0.0.0.0/9001",
  "host-on-loopback": "tcp/127.0.0.1/9002",
  "host-on-public": `tcp/${PUBLIC.server}/9003`,
  "host-on-private": `tcp/${PRIVATE.server}/9004`,
  "host-on-ipv6": "tcp/::/9005",
};

/** The facts that differ between the engines. */
export interface Addresses {
  /** The address that `host-gateway` stands for. */
  readonly hostGateway: string;
  /** The port that the engine has chosen for `web`. */
  readonly chosenPort: number;
  readonly containers: Readonly<Record<string, string>>;
}

export function hostSockets({ hostGateway }: Addresses): string[] {
  return [...Object.values(HOST_SERVICES), `tcp/${hostGateway}/9007`];
}

const extra_hosts = ["host.docker.internal:host-gateway"];

function service(name: string, networks: string[], ports: string[] = []) {
  const command = [...PROBE, "serve", name, ...onAll(80, 81, 82, 83)];
  const volumes = ["./targets:/targets"];
  const image = "localhost/probe";
  return { image, stop_signal: "KILL", command, networks, ports, volumes, extra_hosts };
}

/** The containers that are both sources and targets. */
const CONTAINERS = {
  web: service("web", ["front"], [...Object.values(PUBLISHED), "82"]),
  same: service("same", ["front"]),
  other: service("other", ["elsewhere"]),
  internal: service("internal", ["back"], ["8007:80"]),
  both: service("both", ["back", "front"], ["8008:80"]),
  subnet: service("subnet", ["fixed"], ["8009:80", `${SUBNET_GATEWAY}:8012:80`]),
  "internal-subnet": service("internal-subnet", ["fixed-back"]),
};
export const SERVICES = Object.keys(CONTAINERS);

export const PROJECT = {
  name: "reach",
  services: {
    ...CONTAINERS,
    hosted: {
      image: "localhost/probe",
      stop_signal: "KILL",
      command: [...PROBE, "serve", "hosted", "tcp/0.0.0.0/9006"],
      network_mode: "host",
    },
    build: {
      image: "localhost/answers",
      build: "build",
      network_mode: "none",
      profiles: ["build"],
    },
  },
  networks: {
    front: {},
    elsewhere: {},
    "fixed-back": { internal: true, ipam: { config: [{ subnet: "192.168.91.0/24" }] } },
    back: { internal: true },
    fixed: { ipam: { config: [{ subnet: "192.168.90.0/24", gateway: SUBNET_GATEWAY }] } },
  },
};

/** Returns the protocol and number of each port of the server, by label. */
function serverPorts({ chosenPort }: Addresses): [string, string, number | string][] {
  const published = Object.entries(PUBLISHED).map(([label, entry]) => [
    label,
    entry.endsWith("/udp") ? "udp" : "tcp",
    /(\d+):[\d-]+(?:\/udp)?$/.exec(entry)[1],
  ]);
  const services = Object.entries(HOST_SERVICES).map(([label, socket]) => {
    const [protocol, , port] = socket.split("/");
    return [label, protocol, port];
  });
  return [
    ...published,
    ["published-chosen", "tcp", chosenPort],
    ["published-by-internal", "tcp", 8007],
    ["published-by-both", "tcp", 8008],
    ["published-by-subnet", "tcp", 8009],
    ["published-on-subnet-gateway", "tcp", 8012],
    ...services,
    ["host-network-container", "tcp", 9006],
    ["host-on-host-gateway", "tcp", 9007],
  ];
}

/** Returns the input of `probe.pl ask`. Each label is `PLACE:PORT`. */
export function targets(addresses: Addresses, isContainer: boolean): string {
  const places = {
    public: PUBLIC.server,
    private: PRIVATE.server,
    ipv6: PUBLIC.ipv6,
    loopback: "127.0.0.1",
    "subnet-gateway": SUBNET_GATEWAY,
    "host-gateway": isContainer ? "host.docker.internal" : addresses.hostGateway,
    "internal-subnet-gateway": "192.168.91.1",
    ...(isContainer && { gateway: "gateway" }),
  };
  const ofServer = Object.entries(places).flatMap(([place, address]) =>
    serverPorts(addresses).map(
      ([label, protocol, port]) => `${place}:${label} ${protocol}/${address}/${port}`,
    ),
  );

  const peers = {
    ...addresses.containers,
    ...(isContainer && Object.fromEntries(SERVICES.map((name) => [`name-${name}`, name]))),
    "public-neighbour": PUBLIC.neighbour,
    "private-neighbour": PRIVATE.neighbour,
  };
  // No container publishes port 81.
  const ofPeers = Object.entries(peers).flatMap(([place, address]) => [
    `${place}:80 tcp/${address}/80`,
    `${place}:81 tcp/${address}/81`,
    `${place}:udp udp/${address}/80`,
  ]);
  return `${[...ofServer, ...ofPeers].join("\n")}\n`;
}
