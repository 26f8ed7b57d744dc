import { KvError } from "../api/errors.js";

/** A parsed endpoint URL. */
export interface EndpointAddress {
  /** The gRPC target: `host:port` or `unix:path`. */
  readonly address: string;
  /** Whether the scheme requires TLS. If null, the client's options decide. */
  readonly secure: boolean | null;
}

const SCHEMES: Readonly<Record<string, boolean | null>> = {
  http: false,
  https: true,
  etcd: null,
  etcds: true,
  unix: false,
  unixs: true,
};
const HOST_PORT = /^(?:\[[^\]]+\]|[^:/[\]\s]+):\d+$/;

/** Reads `http://host:port`, `etcd://host:port`, `unix://path` or `host:port`. Throws KvError `invalid-options`. */
export function parseEndpoint(url: string): EndpointAddress {
  const [, scheme, rest = ""] = /^(?:([a-z]+):\/\/)?(.*?)\/*$/.exec(url) ?? [];
  const secure = scheme === undefined ? null : SCHEMES[scheme];
  if (secure === undefined) throw wrong(url, `unsupported scheme "${scheme}"`);
  if (scheme?.startsWith("unix") === true) return { address: `unix:${rest}`, secure };
  if (!HOST_PORT.test(rest)) throw wrong(url, "a host and a port are required");
  return { address: rest, secure };
}

function wrong(url: string, why: string): KvError {
  const form = "use a form such as http://127.0.0.1:2379 or 127.0.0.1:2379";
  return new KvError("invalid-options", `invalid endpoint "${url}": ${why}; ${form}`);
}
