import type { NetworkInfo, NetworkMachine } from "@flotilla/client";
import { sendJson } from "../../api/http-errors.js";
import type { Router } from "../../api/router.js";
import { outsideAddressOf } from "../../state/membership/distant.js";
import type { Ownership } from "../projects/index.js";
import { liveAttachments, type NetworkView } from "./attachments.js";
import { servicesOf } from "./services.js";
import { networkSettings } from "./settings.js";
import type { PoolSource } from "./subnets/known-pools.js";
import { namedNetworks } from "./subnets/routes.js";
import { tunnelOf, wireguardOf } from "./tunnel-choice.js";

/** Adds the route that describes the container network. */
export function networkRoutes(
  router: Router,
  source: PoolSource,
  ownership: Ownership,
  unreachable: ReadonlySet<string>,
): void {
  router.on("GET /flotilla/v1/network", ({ response }) => {
    sendJson(response, 200, {
      ...networkInfo(source.view, unreachable),
      networks: namedNetworks(source, ownership),
    });
  });
}

function networkInfo(view: NetworkView, unreachable: ReadonlySet<string>): NetworkInfo {
  const { records } = view;
  const settings = networkSettings(view);
  const { backend } = tunnelOf(view);
  const machines = [...records.networkPeer].map(([machine, { value }]): NetworkMachine => {
    const name = (view.machines.get(machine) ?? records.member.get(machine))?.value.name;
    const subnet = records.subnet.get(machine)?.value.subnet;
    const wireguard = wireguardOf(value);
    const reach = unreachable.has(machine) ? "unreachable" : "up";
    return {
      machine,
      ...(name !== undefined && { name }),
      ...(subnet !== undefined && { subnet }),
      endpoint: outsideAddressOf(view, machine) ?? value.endpoint,
      state: view.machines.has(machine) ? reach : "down",
      ...(wireguard && { wireguard }),
    };
  });
  const attachments = liveAttachments(view).sort(by(({ unit, machine }) => `${unit} ${machine}`));
  const services = [...servicesOf(view.records.serviceAddress, attachments, unreachable)].sort(
    by(([key]) => key),
  );
  return {
    ...(settings && { range: settings.range }),
    backend,
    encrypted: backend === "wireguard",
    machines: machines.sort(by(({ name, machine }) => name ?? machine)),
    attachments: attachments.map(
      ({ unit, machine, address, networks, ports, ipv6Ports, healthy }) => {
        return {
          unit,
          machine,
          address,
          networks,
          ports,
          ...(ipv6Ports && { ipv6Ports }),
          healthy,
        };
      },
    ),
    services: services.map(([key, { address, backends }]) => {
      const [network = "", name = ""] = key.split("/");
      return { network, name, address, backends: backends.map((backend) => backend.address) };
    }),
  };
}

function by<T>(keyOf: (item: T) => string): (a: T, b: T) => number {
  return (a, b) => (keyOf(a) < keyOf(b) ? -1 : 1);
}
