import type { IncomingHttpHeaders } from "node:http";
import { ClientError, type Health, type TlsOptions } from "@flotilla/client";
import { Connection, readText } from "@flotilla/client/internal";

/** `refused` means that the host is up and no daemon listens. */
export type ProbeResult = "answers" | "refused" | "silent";

/** In an answer to `GET /health`: the oldest release that may share a cluster with the daemon. */
export const OLDEST_PEER_HEADER = "flotilla-oldest-peer";

const TIMEOUT_MS = 2_000;

interface Probed {
  readonly id: string;
  readonly api: string;
}

/** Asks whether a machine's daemon runs at an API URL, with or without the store. Never rejects. */
export async function probeMachine(
  machine: Probed,
  tls: TlsOptions | undefined,
): Promise<ProbeResult> {
  return (await askHealth(machine, tls)).result;
}

/** Like {@link probeMachine}, with the headers of the answer. */
export async function askHealth(
  { id, api }: Probed,
  tls: TlsOptions | undefined,
): Promise<{ result: ProbeResult; headers?: IncomingHttpHeaders }> {
  try {
    const response = await new Connection({ endpoints: [api], ...(tls && { tls }) }).open({
      method: "GET",
      path: "/health",
      accept: 503,
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    const health = JSON.parse(await readText(response)) as Health;
    return { result: health.machine === id ? "answers" : "silent", headers: response.headers };
  } catch (error) {
    const details = ClientError.is(error) ? error.details : [];
    return { result: details.some((line) => line.includes("ECONNREFUSED")) ? "refused" : "silent" };
  }
}
