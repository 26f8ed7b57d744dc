/** Turns the settings of `.network` files into options of Network=. */
import { parseBoolean } from "@flotilla/units";
import { type Draft, type Line, unquoted } from "./draft.js";
import {
  checkResourceKeys,
  findResource,
  ignoreLine,
  inheritDependencies,
  refuseLine,
} from "./resources.js";
import type { Sources } from "./sources.js";

const ADDRESS_OPTIONS = { Subnet: "subnet", Gateway: "gateway", IPRange: "ip-range" };
const HONOURED = [
  ...Object.keys(ADDRESS_OPTIONS),
  ...["Internal", "Driver", "IPAMDriver", "Options", "DNS", "NetworkDeleteOnStop"],
];
const ONLY_IPV4 = "containers reach each other over IPv4";
const HARMLESS = {
  IPv6: ONLY_IPV4,
  DisableDNS: "containers can look up each other's names",
  InterfaceName: "firewall rules for that interface do not apply to these containers",
};

/** Rewrites each Network= that refers to a file of the folder. */
export function applyNetworkFiles(
  draft: Draft,
  section: string,
  sources: Sources,
  isStrict: boolean,
): void {
  const hasOwnServers = draft.lines(section, "DNS").length > 0;
  for (const line of draft.lines(section, "Network")) {
    const [reference = "", own] = unquoted(line.value).split(/:(.*)/s);
    const network = findResource(sources, "Network", reference, { draft, line });
    if (network === undefined) {
      if (isStrict) refuseMissingFile(draft, line, reference);
      continue;
    }

    const options = [...optionsOf(network.file), ...(own ? [own] : [])];
    line.value = options.length === 0 ? network.name : `${network.name}:${options.join(",")}`;
    const servers = hasOwnServers ? [] : network.file.lines("Network", "DNS");
    for (const { value } of servers) draft.add(section, "DNS", value);
    inheritDependencies(draft, network, sources);
  }
}

/** Without its file, a network would lose settings such as Internal=. Podman refuses it too. */
function refuseMissingFile(draft: Draft, line: Line, reference: string): void {
  const dependsOnInstance = draft.name.isTemplate && reference.includes("%");
  if (!reference.endsWith(".network") || dependsOnInstance) return;

  const hint =
    "Put that file into the folder or its parent. For default settings, it may be empty.";
  draft.refuse(line, "missing-quadlet", `The folder's tree has no ${reference}.`, hint);
}

function optionsOf(file: Draft): string[] {
  checkResourceKeys(file, "Network", HONOURED, HARMLESS);
  const isInternal = parseBoolean(file.value("Network", "Internal") ?? "false");
  return [
    ...(isInternal ? ["internal=true"] : []),
    ...addressOptions(file),
    ...driverOptions(file),
  ];
}

function addressOptions(file: Draft): string[] {
  for (const line of file.lines("Network", "IPAMDriver")) {
    if (unquoted(line.value) !== "host-local") refuseLine(file, line, "Use Subnet= instead.");
  }
  return Object.entries(ADDRESS_OPTIONS).flatMap(([key, option]) => {
    const lines = file.lines("Network", key);
    const ofIpv6 = lines.filter(({ value }) => value.includes(":"));
    for (const line of ofIpv6) ignoreLine(file, line, ONLY_IPV4);

    const [first, second] = lines.filter((line) => !ofIpv6.includes(line));
    if (second) refuseLine(file, second, "Give a network only one IPv4 subnet.");
    return first ? `${option}=${unquoted(first.value)}` : [];
  });
}

function driverOptions(file: Draft): string[] {
  const driver = file.value("Network", "Driver") ?? "bridge";
  const options = driver === "bridge" ? [] : [`driver=${driver}`];
  for (const line of file.lines("Network", "Options")) {
    for (const option of unquoted(line.value).split(/[\s,]+/)) {
      const [name] = option.split("=");
      // Networks are always isolated from each other.
      if (name === "isolate") continue;
      if (name === "parent" || name === "mode") options.push(option);
      else if (name === "mtu" || name === "metric") ignoreLine(file, line, "the cluster sets it");
      else refuseLine(file, line, "The options are parent, mode and isolate.");
    }
  }
  return options;
}
