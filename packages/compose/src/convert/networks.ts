import { IPV6_PORTS_LABEL } from "@flotilla/units";
import type { Port } from "../model/service.js";
import { addressOptions, hasUplink } from "./addresses.js";
import { type ServiceContext, sortedEntries, useAddition } from "./context.js";

const MODES = ["host", "none", "bridge", "default"];
/** Aliases become options of Network=, so they must not contain its separators. */
const NAME = /^\w[\w.-]*$/;

/** Converts networks, names, published ports and DNS settings. */
export function writeNetworks(context: ServiceContext): void {
  const { name, service, unit, pod } = context;
  pod?.add(context);
  if (pod !== undefined && pod.owner !== name) return;
  const mode = networkMode(context);
  if (mode === undefined) writeAttachments(context);
  else if (MODES.includes(mode))
    unit.raw("Container.Network", mode, [service.network_mode ? "network_mode" : "networks"]);
  else {
    const hint = "use service:NAME with a service of this project, or a shared network";
    unit.refuse(["network_mode"], `${JSON.stringify(mode)} is not supported`, hint);
  }
  unit.plain("Container.HostName", service.hostname, ["hostname"]);
  if (mode !== undefined && service.mac_address) {
    unit.refuse(["mac_address"], `network_mode is ${mode}`, "remove one of the two");
  }
  writePorts(context);
  for (const [index, entry] of (service.extra_hosts ?? []).entries()) {
    unit.plain("Container.AddHost", entry.replace("=", ":"), ["extra_hosts", index]);
  }
  const resolver = { DNS: "dns", DNSSearch: "dns_search", DNSOption: "dns_opt" } as const;
  for (const [key, from] of Object.entries(resolver)) {
    for (const value of service[from] ?? []) unit.plain(`Container.${key}`, value, [from]);
  }
}

function writePorts(context: ServiceContext): void {
  const { service, unit } = context;
  const { ports = [] } = service;
  const reason = reasonForNoPorts(context);
  if (reason !== undefined) {
    if (ports.length > 0) unit.ignore(["ports"], reason);
    return;
  }
  for (const [index, port] of ports.entries()) {
    unit.plain("Container.PublishPort", portText(context, port), ["ports", index]);
  }
  if (ports.every(({ host_ip: ip }) => ip) || !useAddition(context, "ipv6-ports")) return;
  unit.raw("Container.Label", `${IPV6_PORTS_LABEL}=yes`, ["ports"]);
}

function reasonForNoPorts(context: ServiceContext): string | undefined {
  const { project, service } = context;
  const mode = networkMode(context);
  if (mode === "host" || mode === "none") return `network_mode is ${mode}`;
  const keys = Object.keys(service.networks ?? {});
  const isDirect = keys.length > 0 && keys.every((key) => hasUplink(project.networks[key]));
  return isDirect ? "all ports are open on the container's own address" : undefined;
}

/** Returns true if a service binds a fixed port of its machine. */
export function hasFixedPort(context: ServiceContext): boolean {
  if (reasonForNoPorts(context) !== undefined) return false;
  return (context.service.ports ?? []).some(({ published }) => /^[1-9]\d*$/.test(published ?? ""));
}

/** Docker's predefined networks can also be joined as external ones. */
function networkMode({ project, service }: ServiceContext): string | undefined {
  const names = Object.keys(service.networks ?? {}).map((key) => project.networks[key]?.name);
  return service.network_mode ?? names.find((name) => name === "host" || name === "none");
}

function writeAttachments(context: ServiceContext): void {
  const { project, service, unit } = context;
  for (const [key, settings] of sortedEntries(service.networks)) {
    const { name: network = key, internal } = project.networks[key] ?? {};
    const aliases = settings?.aliases ?? [];
    const invalid = [network, ...aliases].find((one) => !NAME.test(one));
    if (invalid !== undefined) {
      const hint = "use letters, digits, _, . and -";
      unit.refuse(["networks", key], `${JSON.stringify(invalid)} is not a valid name`, hint);
    }
    const options = [
      ...aliases.map((one) => `alias=${one}`),
      ...(internal ? ["internal=true"] : []),
      ...addressOptions(context, key),
    ];
    const text = options.length === 0 ? network : `${network}:${options.join(",")}`;
    unit.plain("Container.Network", text, ["networks", key]);
  }
  writeAliases(context);
  for (const [index, link] of (service.links ?? []).entries()) {
    if (link.includes(":")) unit.plain("Container.NetworkLink", link, ["links", index]);
  }
}

/** Writes the names under which other containers reach this one on all of its networks. */
function writeAliases({ name, service, oneOff, unit }: ServiceContext): void {
  if (oneOff?.command === "compose" && !oneOff.useAliases) return;
  const isGeneratedName = oneOff?.command === "docker" && !oneOff.isNamed;
  if (!isGeneratedName) unit.plain("Container.NetworkAlias", name, []);

  // As aliases, these names keep their address when the container moves.
  const { container_name: container, hostname } = service;
  if (container !== name) unit.plain("Container.NetworkAlias", container, ["container_name"]);
  if (hostname !== name && hostname !== container) {
    unit.plain("Container.NetworkAlias", hostname, ["hostname"]);
  }
}

function portText(context: ServiceContext, port: Port): string {
  const { published, target, protocol } = port;
  const isImplied = port.host_ip === "0.0.0.0" && !useAddition(context, "wildcard-address");
  const ip = isImplied ? undefined : port.host_ip;
  const host = published === "0" ? "" : (published ?? "");
  const address = ip?.includes(":") ? `[${ip}]` : ip;
  const prefix = address ? `${address}:${host}:` : host && `${host}:`;
  return `${prefix}${target}${protocol === "tcp" ? "" : `/${protocol}`}`;
}
