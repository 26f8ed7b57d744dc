import type { ProxyKind } from "./project.js";

/** One way to run the application. */
export interface Side {
  readonly name: string;
  readonly engine: "flotilla" | "docker";
  readonly machines: number;
  readonly proxy: ProxyKind;
  /** The last machine's distance from all other hosts, if it is distant. */
  readonly roundTripMs?: number;
  /** The names of its operations, unless it has all. */
  readonly operations?: readonly string[];
}

const CLUSTER = { engine: "flotilla", machines: 3, proxy: "ingress" } as const;
const COMPOSE = {
  engine: "docker",
  machines: 1,
  operations: ["update", "restart", "secret", "db-restart", "db-update"],
} as const;
const TRAEFIK = { machines: 1, proxy: "traefik", operations: ["update"] } as const;

export const SIDES: readonly Side[] = [
  { name: "near", ...CLUSTER },
  { name: "distant", ...CLUSTER, roundTripMs: 60 },
  { name: "docker", ...COMPOSE, proxy: "caddy" },
  { name: "traefik", ...TRAEFIK, engine: "flotilla" },
  { name: "docker-traefik", ...TRAEFIK, engine: "docker" },
];
