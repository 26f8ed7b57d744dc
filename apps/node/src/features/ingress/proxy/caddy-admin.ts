import { execFile } from "node:child_process";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { limited } from "../../../limited.js";
import { ADMIN_HOST, type CaddyConfig } from "./caddy-config.js";

const REQUEST_MS = 15_000;

/** Returns the configuration of a running Caddy. */
export async function readConfig(socketPath: string, signal: AbortSignal): Promise<CaddyConfig> {
  return (JSON.parse(await send(socketPath, "/config/", undefined, signal)) ?? {}) as CaddyConfig;
}

/** Replaces the configuration. Caddy keeps the old one if it cannot use the new one. */
export async function loadConfig(
  socketPath: string,
  json: string,
  signal: AbortSignal,
): Promise<void> {
  await send(socketPath, "/load", json, signal);
}

/** The differences between versions of Caddy that matter here. */
export interface CaddyTraits {
  /** It has `stream_close_delay`. */
  readonly keepsStreams: boolean;
  /** It has strict `trusted_proxies` and the PROXY protocol, and lacks `remote_ip forwarded`. */
  readonly knowsProxies: boolean;
  /** It has `ca` in a transport, which replaces the deprecated `root_ca_pool`. */
  readonly hasCaPools: boolean;
  /** Its `file` matcher has the policy `first_exist_fallback`, which does not open the file it has listed. */
  readonly hasFileFallback: boolean;
  /** It has the log filter `multi_regexp`. */
  readonly hasMultiRegexp: boolean;
  /** It drops request headers with an underscore in their name. Only listed names can be exempted. */
  readonly dropsUnderscores: boolean;
  /** It aborts a transfer that stalls for a minute, unless settings that earlier versions refuse say otherwise. */
  readonly hasIdleTimeouts: boolean;
}

/** Returns the traits of a Caddy program, from its version. */
export async function traitsOf(program: string): Promise<CaddyTraits> {
  const { stdout } = await promisify(execFile)(program, ["version"], { timeout: REQUEST_MS });
  const [version = "0"] = /\d+\.\d+(\.\d+)?/.exec(stdout) ?? [];
  const isAtLeast = (other: string): boolean =>
    version.localeCompare(other, "en", { numeric: true }) >= 0;
  return {
    keepsStreams: isAtLeast("2.7"),
    knowsProxies: isAtLeast("2.8"),
    hasCaPools: isAtLeast("2.8"),
    hasFileFallback: isAtLeast("2.9"),
    hasMultiRegexp: isAtLeast("2.11"),
    dropsUnderscores: isAtLeast("2.11.4"),
    hasIdleTimeouts: isAtLeast("2.11.5"),
  };
}

async function send(
  socketPath: string,
  path: string,
  body: string | undefined,
  signal: AbortSignal,
): Promise<string> {
  const sent = request({
    socketPath,
    path,
    method: body === undefined ? "GET" : "POST",
    headers: { host: ADMIN_HOST, "content-type": "application/json" },
    agent: false,
    signal: limited(signal, REQUEST_MS),
  });
  sent.on("error", () => undefined).end(body);
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  const answer = await text(response);
  if (response.statusCode === 200) return answer;
  throw new Error(/^\{"error":"(.*)"\}\s*$/s.exec(answer)?.[1] ?? answer.trim());
}
