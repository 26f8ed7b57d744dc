import { RaftError } from "@flotilla/raft";
import type { Logger } from "pino";
import { messageOf } from "../errors.js";

/** Each attempt to connect fails alike, several in a second: a reason is told again after so long, milliseconds. */
const AGAIN_MS = 60_000;

/** Reasons that are remembered: strangers can make up more. */
const KNOWN_MAX = 100;

/** What stands in the message of a refused certificate, and how to mend that. */
const MENDS: readonly (readonly [what: RegExp, mend: string])[] = [
  [/expired/, "renew that member's certificate, or correct the machines' clocks"],
  [/not yet valid/, "correct the machines' clocks"],
  [/altnames/, "its certificate must include its advertised address (subjectAltName)"],
  [/certificate/, "both members' certificates must be signed by the CA in --peer-trusted-ca-file"],
];

/** Writes to the log why members do not take each other, and how to mend it. */
export class RefusedPeers {
  readonly #log: Logger;
  readonly #told = new Map<string, number>();

  constructor(log: Logger) {
    this.#log = log;
  }

  tell(error: Error): void {
    const reason = messageOf(error);
    const now = performance.now();
    if (now - (this.#told.get(reason) ?? Number.NEGATIVE_INFINITY) < AGAIN_MS) return;
    if (this.#told.size === KNOWN_MAX) this.#told.clear();
    this.#told.set(reason, now);
    const mend = MENDS.find(([what]) => what.test(reason))?.[1];
    this.#log.error({ reason, ...(mend && { hint: mend, mend }) }, "a peer connection was refused");
  }
}

/** A certificate is renewed without a restart: nothing that ends a member. */
export function isOfCertificate(error: Error): boolean {
  return RaftError.is(error) && error.code === "bad-certificate";
}
