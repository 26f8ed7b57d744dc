import { RaftError } from "@flotilla/raft";
import type { Logger } from "pino";
import { messageOf } from "../errors.js";

/** Each attempt to connect fails alike, several in a second: a reason is told again after so long, milliseconds. */
const AGAIN_MS = 60_000;

/** Reasons that are remembered: strangers can make up more. */
const KNOWN_MAX = 100;

/** What stands in the message of a refused certificate, and how to mend that. */
const MENDS: readonly (readonly [what: RegExp, mend: string])[] = [
  [/expired/, "renew that member's certificate, or set a clock that is wrong"],
  [/not yet valid/, "set the clock that is wrong"],
  [/altnames/, "its certificate must name the address by which it is known (subjectAltName)"],
  [/certificate/, "it must be signed by who is in --peer-trusted-ca-file, on both sides"],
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
    this.#log.error(
      { reason, ...(mend && { hint: mend, mend }) },
      "a peer was refused, or refused this member",
    );
  }
}

/** A certificate is renewed without a restart: nothing that ends a member. */
export function isOfCertificate(error: Error): boolean {
  return RaftError.is(error) && error.code === "bad-certificate";
}
