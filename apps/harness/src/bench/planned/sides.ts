import type { ProxyKind } from "./project.js";

/** One way to run the application. */
export interface Side {
  readonly name: string;
  readonly engine: "flotilla" | "docker";
  readonly machines: number;
  readonly proxy: ProxyKind;
  /** The last machine's distance from all other hosts, if it is distant. */
  readonly roundTripMs?: number;
  /** It runs every cell, and not only the main one. */
  readonly isCrossed?: boolean;
  /** The names of its operations, unless it has all. */
  readonly operations?: readonly string[];
}

const UPDATES = ["quiet-update", "update"];
const CLUSTER = { engine: "flotilla", machines: 3, proxy: "ingress" } as const;
const COMPOSE = {
  engine: "docker",
  machines: 1,
  operations: [...UPDATES, "restart", "secret", "db-restart", "db-update"],
} as const;
const TRAEFIK = { machines: 1, proxy: "traefik", operations: UPDATES } as const;

export const SIDES: readonly Side[] = [
  {
    name: "single",
    engine: "flotilla",
    machines: 1,
    proxy: "ingress",
    isCrossed: true,
    operations: UPDATES,
  },
  { name: "near", ...CLUSTER, isCrossed: true },
  { name: "distant", ...CLUSTER, roundTripMs: 60 },
  { name: "docker", ...COMPOSE, proxy: "caddy", isCrossed: true },
  { name: "traefik", ...TRAEFIK, engine: "flotilla" },
  { name: "docker-traefik", ...TRAEFIK, engine: "docker" },
];
