import { readFileSync } from "node:fs";
import { endianness } from "node:os";

/** How long a finding shows drops after a check last saw more of them. */
const SHOWN_MS = 15 * 60_000;

/** Turns a growing count of drops into the recent ones, so that a finding about them ends. */
export class RecentDrops {
  readonly #nowMs: () => number;
  #total = 0;
  #recent = 0;
  #grewAtMs = 0;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** Returns the drops since the last quiet period. A lower total means that counting has restarted. */
  observe(total: number): number {
    if (this.#nowMs() - this.#grewAtMs >= SHOWN_MS) this.#recent = 0;
    const added = total >= this.#total ? total - this.#total : total;
    this.#total = total;
    if (added > 0) this.#grewAtMs = this.#nowMs();
    this.#recent += added;
    return this.#recent;
  }
}

/** Returns the number of datagrams that Linux dropped at the IPv4 sockets that are bound to a port. */
export function droppedDatagrams(address: string, port: number): number {
  const bytes = Buffer.from(address.split(".").map(Number));
  if (endianness() === "LE") bytes.reverse();
  const local = `${bytes.toString("hex")}:${port.toString(16).padStart(4, "0")}`.toUpperCase();
  try {
    return readFileSync("/proc/net/udp", "latin1")
      .split("\n")
      .map((line) => line.trim().split(/\s+/))
      .filter(([, bound]) => bound === local)
      .reduce((sum, fields) => sum + Number(fields.at(-1)), 0);
  } catch {
    // Other systems do not count them.
    return 0;
  }
}
