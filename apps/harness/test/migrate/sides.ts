import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { PATIENCE } from "@flotilla/test-support";
import { expect } from "vitest";
import { NOTES, type Server } from "./server.js";

export type Direction = "from-docker" | "to-docker";
export const DIRECTIONS: readonly Direction[] = ["from-docker", "to-docker"];

/** The options of a test that moves projects several times. */
export const LONG = { timeout: 1_200_000 * PATIENCE };

/** Returns the command that moves projects without asking. */
export function migrate(direction: Direction, ...projects: string[]): string {
  return ["flotilla migrate", direction, "--yes", ...projects].join(" ");
}

/** Returns a service that stores rows. `name` identifies it in {@link runningNotes}. */
export function notes(name: string, keys: object = {}): object {
  return { image: NOTES, command: ["serve", name], restart: "always", ...keys };
}

/** Returns the sorted names of the containers that Docker runs. */
export async function runningInDocker(server: Server): Promise<string[]> {
  const names = await server.sh("FLOTILLA_GUARD=off docker ps --format '{{.Names}}'");
  return names.split("\n").filter(Boolean).sort();
}

/** Returns the subnet of one of Docker's networks. */
export function subnetOf(server: Server, network: string): Promise<string> {
  return server.sh(`docker network inspect -f '{{(index .IPAM.Config 0).Subnet}}' ${network}`);
}

/** Describes each of Docker's containers with its state, restart policy and image. */
export function dockerState(server: Server): Promise<string> {
  const format = "{{.Name}} {{.State.Running}} {{.HostConfig.RestartPolicy}} {{.Image}}";
  return server.sh(`export FLOTILLA_GUARD=off
    docker inspect --format '${format}' $(docker ps -aq) | sort`);
}

/** Returns the name of each running container of {@link notes}, according to the kernel. */
export function runningNotes(server: Server): string[] {
  const proc = server.pathOf("/proc");
  const byNamespace = new Map<string, string>();
  for (const pid of readdirSync(proc).filter((entry) => /^\d+$/.test(entry))) {
    try {
      const [, script, name] = readFileSync(join(proc, pid, "cmdline"), "utf8").split("\0");
      if (script === "/bin/serve") byNamespace.set(readlinkSync(join(proc, pid, "ns/pid")), name);
    } catch {
      // The process has exited.
    }
  }
  return [...byNamespace.values()].sort();
}

/** Looks twenty times a second for a service of {@link notes} that runs on both sides. */
export class OverlapWatch implements AsyncDisposable {
  readonly #seen = new Set<string>();
  readonly #twice = new Set<string>();
  readonly #timer: NodeJS.Timeout;

  constructor(server: Server) {
    this.#timer = setInterval(() => this.#sample(server), 50);
  }

  expectNone(when = "so far"): void {
    expect(this.#seen.size, "the services that were seen at all").toBeGreaterThan(0);
    expect([...this.#twice], `the services that ran twice ${when}`).toEqual([]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
  }

  #sample(server: Server): void {
    let names: string[];
    try {
      names = runningNotes(server);
    } catch {
      // The server is off.
      return;
    }
    for (const [index, name] of names.entries()) {
      this.#seen.add(name);
      if (name === names[index + 1]) this.#twice.add(name);
    }
  }
}

/** Returns the services whose containers an `up` would create or replace. */
export async function changedByUp(server: Server, folder: string, options = ""): Promise<string[]> {
  const plan = await server.sh(
    `cd ${folder}; flotilla compose ${options} up --dry-run -o json 2>/dev/null`,
  );
  return JSON.parse(plan).containers.map(({ unit }) => unit.replace(/@.*/, ""));
}
