import { type Address, advertised, isLoopback, parseAddress } from "../address.js";
import { NodeError } from "../errors.js";
import type { Config } from "./options.js";

/**
 * Checks that other machines can reach the advertised addresses: keep-alives go to the store's
 * leader, and status and journal requests to a unit's machine. In a multi-host cluster, an
 * advertised loopback address would send other machines to themselves. Throws NodeError
 * `bad-option`.
 */
export function checkReach(config: Config): void {
  const publicIp = config["public-ip"];
  // A discovery service implies peers, just as --initial-cluster does.
  const service = config.discovery === "" ? [] : [config.discovery];
  const peers = [...Object.values(config["initial-cluster"]).flat(), ...service];
  const remote = peers.find((url) => !isLoopback(new URL(url).hostname));
  if (remote !== undefined && isLoopback(publicIp)) {
    throw new NodeError("bad-option", `--public-ip: ${publicIp} is not reachable from ${remote}`, {
      hint: "give the address at which other machines reach this one",
    });
  }
  if (isLoopback(publicIp)) return;
  requireReachable("api", config, "49153");
  // Discovery advertises the peer listen address; there is no option to override it.
  if (service.length > 0) requireReachable("peer", config, "2380");
  if (config.store === "embedded" && (peers.length > 1 || service.length > 0))
    requireReachable("client", config, "2379");
}

function requireReachable(what: "api" | "client" | "peer", config: Config, port: string): void {
  const other = what === "peer" ? undefined : (`advertise-${what}` as const);
  const addr: Address = advertised(
    other === undefined ? "" : config[other],
    parseAddress(config[`listen-${what}`]),
    config["public-ip"],
  );
  if (!isLoopback(addr.host)) return;
  const orOther = other === undefined ? "" : `, or --${other}`;
  throw new NodeError("bad-option", `--listen-${what}: other machines cannot reach ${addr.host}`, {
    hint: `give --listen-${what} ${config["public-ip"]}:${port}${orOther}`,
  });
}
