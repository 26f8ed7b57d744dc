import { NAMESPACES, ROUTE_PROTOCOL } from "../names.js";
import type { Observed, Route } from "../plan/links.js";
import { commandRunner, type Run, runScript } from "./commands.js";

interface LinkJson {
  readonly ifname: string;
  readonly mtu: number;
  readonly address?: string;
  readonly addr_info?: readonly { readonly family?: string; readonly local?: string }[];
}

/** A route of another table that leads somewhere. One with a type, such as `local` or `throw`, starts with that. */
const POLICY_ROUTE = /^\d+\.\d+\.\d+\.\d+(?:\/\d+)? (?:.* )?table /;

/** Reads the host's links and routes. It changes nothing. */
export async function observeHost(run: Run = commandRunner()): Promise<Observed> {
  // Routes are read as text: the JSON of a route with `encap` has the key `dst` twice.
  const output = await runScript(run, [
    "ip -json address show",
    `echo ${NAMESPACES}/*`,
    "ip -4 -N -oneline route show table all",
  ]);
  const [links = "[]", paths = "", ...routes] = output.trim().split("\n");
  return {
    links: (JSON.parse(links) as LinkJson[]).map(({ ifname, mtu, address, addr_info = [] }) => ({
      name: ifname,
      mtu,
      mac: address,
      addresses: addr_info.flatMap(({ family, local }) => (family === "inet" && local) || []),
    })),
    // `table main` would fail on a host without routes.
    routes: routes.filter((line) => !line.includes(" table ")).flatMap(parseRoute),
    policyRoutes: routes.filter((line) => POLICY_ROUTE.test(line)).flatMap(parseRoute),
    namespaces: paths.split(" ").flatMap((path) => /\/([\w-]+)$/.exec(path)?.[1] ?? []),
  };
}

function parseRoute(line: string): Route[] {
  // The destination may follow a type, such as `unreachable` or its number.
  const [, target] = /^(?:\w+ )??(default|\d+\.\d+\.\d+\.\d+(?:\/\d+)?)(?: |$)/.exec(line) ?? [];
  if (target === undefined) return [];
  const destination = target === "default" ? "0.0.0.0/0" : target.replace(/^[\d.]+$/, "$&/32");
  const isOwn = / proto (\d+)/.exec(line)?.[1] === String(ROUTE_PROTOCOL);
  return [{ destination, link: / dev (\S+)/.exec(line)?.[1], isOwn }];
}
