import { messageOf } from "@flotilla/internal";
import { RaftError } from "@flotilla/raft";
import type { Logger } from "pino";

/**
 * Minimum milliseconds between log lines with the same reason. Connection attempts fail several
 * times a second.
 */
const AGAIN_MS = 60_000;

/** Maximum number of remembered reasons, because unauthenticated peers can produce any number. */
const KNOWN_MAX = 100;

/** Patterns of certificate errors, each with a hint. */
const HINTS: readonly (readonly [what: RegExp, hint: string])[] = [
  [/expired/, "renew that member's certificate, or correct the machines' clocks"],
  [/not yet valid/, "correct the machines' clocks"],
  [/altnames/, "its certificate must include its advertised address (subjectAltName)"],
  [/certificate/, "both members' certificates must be signed by the CA in --peer-trusted-ca-file"],
];

/** Logs why peer connections are refused, with a hint. */
export class RefusedPeers {
  readonly #log: Logger;
  readonly #loggedAt = new Map<string, number>();

  constructor(log: Logger) {
    this.#log = log;
  }

  report(error: Error): void {
    const reason = messageOf(error);
    const now = performance.now();
    if (now - (this.#loggedAt.get(reason) ?? Number.NEGATIVE_INFINITY) < AGAIN_MS) return;
    if (this.#loggedAt.size === KNOWN_MAX) this.#loggedAt.clear();
    this.#loggedAt.set(reason, now);
    const hint = HINTS.find(([what]) => what.test(reason))?.[1];
    this.#log.error({ reason, ...(hint && { hint }) }, "a peer connection was refused");
  }
}

/**
 * Whether the error concerns a certificate. That is not fatal, because certificates can be renewed
 * without a restart.
 */
export function isOfCertificate(error: Error): boolean {
  return RaftError.is(error) && error.code === "bad-certificate";
}
