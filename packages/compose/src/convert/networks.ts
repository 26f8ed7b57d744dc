import type { Service } from "../model/service.js";
import { addressOptions, hasUplink } from "./addresses.js";
import type { ServiceContext } from "./context.js";
import { joinedNetworks, writeNetworkLabels } from "./joined-networks.js";
import { writePorts } from "./ports.js";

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

  const reason = reasonForNoPorts(context);
  if (reason === undefined) writePorts(context);
  else if (service.ports?.length) unit.ignore(["ports"], reason);

  for (const [index, entry] of (service.extra_hosts ?? []).entries()) {
    unit.plain("Container.AddHost", entry.replace("=", ":"), ["extra_hosts", index]);
  }
  const resolver = { DNS: "dns", DNSSearch: "dns_search", DNSOption: "dns_opt" } as const;
  for (const [key, from] of Object.entries(resolver)) {
    for (const value of service[from] ?? []) unit.plain(`Container.${key}`, value, [from]);
  }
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
  const { name, service, unit } = context;
  const networks = joinedNetworks(context);
  for (const { key, name: network, internal } of networks) {
    const hasOwnName = !service.hook && !hasNameEverywhere(service) && hasNameOn(service, key);
    const aliases = [...(hasOwnName ? [name] : []), ...(service.networks?.[key]?.aliases ?? [])];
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
  writeNetworkLabels(context, networks);
  writeAliases(context);
  writeLinks(context);
}

/** Tells whether a service's name resolves on one of its networks. */
function hasNameOn({ networks }: Service, key: string): boolean {
  return networks?.[key]?.use_service_name_alias !== false;
}

function hasNameEverywhere(service: Service): boolean {
  return Object.keys(service.networks ?? {}).every((key) => hasNameOn(service, key));
}

/** Converts `links`. A link is another name for the linked service's own. */
function writeLinks({ project, service, unit }: ServiceContext): void {
  for (const [index, link] of (service.links ?? []).entries()) {
    const [name = "", alias] = link.split(":");
    const linked = project.services[name];
    const shared = Object.keys(linked?.networks ?? {}).filter((key) =>
      Object.hasOwn(service.networks ?? {}, key),
    );
    if (linked && shared.length > 0 && !shared.some((key) => hasNameOn(linked, key))) {
      const hint = `remove the link, and add the name to the aliases of ${name}`;
      unit.refuse(["links", index], `${name} has use_service_name_alias: false`, hint);
    }
    if (alias !== undefined) unit.plain("Container.NetworkLink", link, ["links", index]);
  }
}

/** Writes the names under which other containers reach this one on all of its networks. */
function writeAliases({ name, service, oneOff, unit }: ServiceContext): void {
  if (oneOff?.command === "compose" && !oneOff.useAliases) return;
  // A hook has its service's hostname, but must not get that service's connections.
  if (service.hook) return;
  const isGeneratedName = oneOff?.command === "docker" && !oneOff.isNamed;
  const isNameShared = hasNameEverywhere(service);
  if (isNameShared && !isGeneratedName) unit.plain("Container.NetworkAlias", name, []);

  // As aliases, these names keep their address when the container moves.
  const { container_name: container, hostname } = service;
  const isNew = (alias: string | undefined): boolean => !isNameShared || alias !== name;
  if (isNew(container)) unit.plain("Container.NetworkAlias", container, ["container_name"]);
  if (isNew(hostname) && hostname !== container) {
    unit.plain("Container.NetworkAlias", hostname, ["hostname"]);
  }
}
