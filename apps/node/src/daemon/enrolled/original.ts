// A copy of a cluster's only voter has a quorum of its own, so no other machine can refuse it. It differs from
// a machine with a new address only in that the original still answers at the former one.

import { isIP } from "node:net";
import { sleep } from "@flotilla/internal";
import { NodeError } from "../../errors.js";
import type { Enrollment } from "../../pki/enrollment.js";
import { probeMachine } from "../../probe-machine.js";

/** The number of former addresses that a machine remembers. */
const FORMER_MAX = 4;
/** The pause between probes doubles up to the second figure, because the address may be another host's now. */
const PAUSE_MS = 1_000;
const PAUSE_MS_MAX = 60_000;

/** Returns the URLs of the APIs that a machine has had, newest first, once it has moved to `api`. */
export function formerApisAfter({ state }: Enrollment, api: string): string[] {
  const all = new Set([state.addresses.api, ...(state.formerApis ?? [])]);
  all.delete(api);
  return [...all].slice(0, FORMER_MAX);
}

/** Throws `duplicate-machine` if this machine's ID answers at one of these APIs. It takes up to 2 s. */
export async function refuseIfOriginalAnswers(
  enrollment: Enrollment,
  machineId: string,
  name: string,
  apis: readonly string[],
): Promise<void> {
  const api = await findOriginal(enrollment, machineId, apis);
  if (api === undefined) return;
  throw new NodeError(
    "duplicate-machine",
    `machine ID ${machineId} is in use by ${name} (${api})`,
    {
      hint: "if this data directory is a copy, give another --data-dir and run `flotillad join TOKEN`; if it replaces that machine, stop and disable flotillad there",
    },
  );
}

/**
 * Resolves with the former API at which the original answers, as it does if it boots after its copy. Resolves
 * with undefined when the signal aborts, and at once if the machine has never moved.
 */
export async function waitForOriginal(
  enrollment: Enrollment,
  machineId: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const apis = (enrollment.state.formerApis ?? []).filter((api) => !mayBeOwn(api, enrollment));
  for (let pauseMs = PAUSE_MS; apis.length > 0; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
    await sleep(pauseMs, signal);
    if (signal.aborted) break;
    const api = await findOriginal(enrollment, machineId, apis);
    if (api !== undefined) return api;
  }
  return undefined;
}

async function findOriginal(
  { credentials }: Enrollment,
  id: string,
  apis: readonly string[],
): Promise<string | undefined> {
  const results = await Promise.all(apis.map((api) => probeMachine({ id, api }, credentials)));
  return apis[results.indexOf("answers")];
}

/** A former address can lead to this daemon. Its answer passes TLS only for a host of its certificate. */
function mayBeOwn(api: string, { certificate, state }: Enrollment): boolean {
  const { hostname, port } = new URL(api);
  if (port !== new URL(state.addresses.api).port) return false;
  const host = hostname.replace(/^\[|\]$/g, "");
  return (isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host)) !== undefined;
}
