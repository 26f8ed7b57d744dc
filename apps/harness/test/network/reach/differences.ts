// The deliberate differences from Docker. docs/reference/docker-differences.md lists them for users.

/** Connections, as `SOURCE > PLACE:PORT`, that only one engine lets through. */
export interface Difference {
  readonly only: "Docker" | "Flotilla";
  readonly connections: RegExp;
  readonly reason: string;
}

export const DIFFERENCES: readonly Difference[] = [
  {
    only: "Docker",
    connections: /^\w+-neighbour > (?:[\w-]+-gateway|loopback):/,
    reason:
      "Users bind a service to a gateway or to loopback to keep it from other hosts. Docker's neighbours get there only by a route of their own, and reach every published port at the server's address too.",
  },
  {
    only: "Docker",
    connections: /^internal(?:-subnet)? > gateway:host-/,
    reason:
      "Networks without a subnet share one gateway, which is also host-gateway. Docker keeps an internal network from the services on that address, so it stays closed. A network with a subnet has a gateway of its own, which is open.",
  },
  {
    only: "Docker",
    connections: /^subnet > gateway:published-on-subnet-gateway$/,
    reason:
      "A container's networks share one interface, whose default route names the shared gateway. The port is open at the subnet's gateway, which its file names.",
  },
  {
    only: "Flotilla",
    connections: /^(?!internal)[\w-]+ > gateway:host-on-host-gateway$/,
    reason:
      "A container's gateway is host-gateway, where Docker's containers reach the same service.",
  },
  {
    only: "Flotilla",
    connections: /^(?!internal)[\w-]+ > (?:host|subnet)-gateway:host-udp$/,
    reason:
      "The service gets the datagram under Docker too, but its reply comes from another address, which the client does not accept.",
  },
  {
    only: "Flotilla",
    connections: /^internal > both:/,
    reason:
      "A container has one address on all networks without a subnet. Docker's peers reach the same ports at its other address.",
  },
];
