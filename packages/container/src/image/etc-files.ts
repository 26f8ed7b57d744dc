import { readFile } from "node:fs/promises";
import { hostname as ownHostname } from "node:os";
import type { ContainerSpec } from "../runtime.js";

const LOOPBACK = ["127.0.0.1\tlocalhost", "::1\tlocalhost ip6-localhost ip6-loopback"];

const MULTICAST = [
  "fe00::\tip6-localnet",
  "ff00::\tip6-mcastprefix",
  "ff02::1\tip6-allnodes",
  "ff02::2\tip6-allrouters",
];

/** The generated files of a container, by their name in /etc. */
export async function etcFiles(
  spec: ContainerSpec,
  hostname: string,
  machineName: string = ownHostname(),
): Promise<ReadonlyMap<string, string>> {
  const linesOfHost = async (path: string, isInherited: boolean): Promise<string[]> => {
    const text = isInherited ? await readFile(path, "utf8").catch(() => "") : "";
    const lines = text.split("\n").map((line) => line.trim());
    return lines.filter((line) => line !== "" && !/^[#;]/.test(line));
  };
  const [hosts, resolver] = await Promise.all([
    linesOfHost("/etc/hosts", spec.network === "host"),
    linesOfHost("/etc/resolv.conf", spec.network !== "none"),
  ]);
  const text = (lines: readonly string[]): string => lines.map((line) => `${line}\n`).join("");
  return new Map([
    ["hostname", text([hostname])],
    ["hosts", text(hostsLines(spec, hostname, hosts, machineName))],
    ["resolv.conf", text(resolverLines(spec, resolver))],
  ]);
}

/** The first match wins, so the specification's entries come before the host's. */
function hostsLines(
  spec: ContainerSpec,
  hostname: string,
  host: readonly string[],
  machineName: string,
): string[] {
  const own = (spec.hosts ?? []).map(({ address, name }) => `${address}\t${name}`);
  const multicast = spec.dockerDefaults && spec.network !== "host" ? MULTICAST : [];
  const lines = [...new Set([...LOOPBACK, ...multicast, ...own, ...host])];
  const isListed = lines.some((line) => line.split(/\s+/).includes(hostname));
  // As in Docker, DNS answers for a machine that its own file does not list. A program would
  // announce a loopback address to its peers.
  const isMachine =
    spec.dockerDefaults === "exact" && spec.network === "host" && hostname === machineName;
  const address = typeof spec.network === "object" ? spec.network.address : "127.0.1.1";
  // Erlang and `hostname -s` look the short form up.
  const names = new Set([hostname, hostname.split(".")[0]]);
  return isListed || isMachine ? lines : [...lines, `${address}\t${[...names].join(" ")}`];
}

function resolverLines({ dns = {} }: ContainerSpec, host: readonly string[]): string[] {
  const { servers, search, options } = dns;
  const inherited = (keyword: RegExp): string[] => host.filter((line) => keyword.test(line));
  const line = (keyword: string, values: readonly string[]): string[] =>
    values.length > 0 ? [`${keyword} ${values.join(" ")}`] : [];
  return [
    ...(servers?.map((server) => `nameserver ${server}`) ?? inherited(/^nameserver\s/)),
    ...(search ? line("search", search) : inherited(/^(?:search|domain)\s/)),
    ...(options ? line("options", options) : inherited(/^options\s/)),
  ];
}
