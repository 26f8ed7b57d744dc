import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { REPOSITORY } from "../cluster/executables.js";

const PROGRAM = join(REPOSITORY, "apps/harness/src/failover/fenced-service.mjs");

/** One run of a service, reconstructed from its work records. */
export interface Life {
  /** Counts the service's starts in the whole cluster. */
  readonly token: number;
  readonly pid: number;
  /** First and last piece of work, milliseconds since the epoch. */
  readonly from: number;
  readonly to: number;
}

/**
 * A test service that detects concurrent copies of itself. It takes a fencing token from the store
 * at startup, and appends it 50 times a second to a file that all machines share. An old token
 * after a newer one shows that two copies ran at once.
 */
export class FencedService {
  readonly name: string;
  readonly #file: string;
  readonly #store: readonly string[];

  /** @param store - `http://host:port` of the store's members. */
  constructor(directory: string, store: readonly string[], name = "fenced.service") {
    this.name = name;
    this.#file = join(directory, `${name}.work`);
    this.#store = store;
    appendFileSync(this.#file, "");
  }

  /** The unit's file, with more sections or settings at its end. */
  unit(more = ""): string {
    const command = [process.execPath, PROGRAM, this.#file, `fence/${this.name}`, ...this.#store];
    return `[Service]\nExecStart=${command.join(" ")}\n${more}`;
  }

  /** Returns its runs, oldest first. */
  lives(): Life[] {
    const lives = new Map<number, { token: number; pid: number; from: number; to: number }>();
    for (const [token, pid, at] of this.#work()) {
      const life = lives.get(token);
      if (life === undefined) lives.set(token, { token, pid, from: at, to: at });
      else life.to = at;
    }
    return [...lives.values()];
  }

  /**
   * Lists the work done under a token after a newer one was used. Any entry means that two copies
   * overlapped.
   */
  overlaps(): string[] {
    let newest = 0;
    const found = new Set<string>();
    for (const [token, pid] of this.#work()) {
      if (token < newest) found.add(`${this.name}: ${pid} by token ${token} after ${newest}`);
      newest = Math.max(newest, token);
    }
    return [...found];
  }

  /** Returns the IDs of its live processes. */
  alive(): number[] {
    return this.lives()
      .map(({ pid }) => pid)
      .filter((pid) => {
        const path = `/proc/${pid}/cmdline`;
        return existsSync(path) && readFileSync(path, "utf8").includes(this.#file);
      });
  }

  /** Token, process and time of each piece of work, in the order in which it was done. */
  #work(): [number, number, number][] {
    const lines = readFileSync(this.#file, "utf8").split("\n").slice(0, -1);
    return lines.map((line) => line.split(" ").map(Number) as [number, number, number]);
  }
}
