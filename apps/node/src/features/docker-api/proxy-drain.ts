import { setTimeout as sleep } from "node:timers/promises";
import type { LocalSupervisor } from "@flotilla/supervisor";
import { unitStatus } from "../../agent/host/unit-status.js";
import type { ProxyDrain } from "../../agent/traffic/leaving-units.js";
import { withContainers } from "../../state/units/pods.js";
import { parseUnit } from "../../state/units/unit-models.js";
import type { FeatureContext } from "../feature.js";
import { hasOtherReplica } from "../network/index.js";
import { mayMountSocket, mountsSocket } from "./access/mount.js";

/** Traefik applies a change at most every 2 s. The rest is for the event's way and for short requests. */
const DRAIN_MS = 3_000;
const STEP_MS = 100;

type Parts = Pick<FeatureContext, "view" | "models" | "machineId">;

/**
 * Announces a container as gone before it stops, if the socket has users and another replica can
 * take a proxy's requests. The only replica stays listed, so that it serves until its stop.
 */
export function proxyDrain(parts: Parts, supervisor: LocalSupervisor): ProxyDrain {
  const { view, machineId: machine } = parts;
  let known = { version: -1, networks: [] as string[] };
  return (unit) => {
    const version = view.versionOf("unit");
    if (known.version !== version) known = { version, networks: networksOfUsers(parts) };
    const content = supervisor.content(unit) ?? "";
    const isRouted = isRoutedByProxy(unit, content);
    if (!isRouted && known.networks.length === 0) return undefined;
    if (unitStatus(supervisor, unit)?.active !== "active") return undefined;
    const own = view.records.attachment.get(`${unit}/${machine}`)?.value;
    const isCovered = (): boolean => hasOtherReplica(view, own && { ...own, unit, machine });
    if (!isCovered()) return undefined;
    const isReached = isRouted || own?.networks.some(({ name }) => known.networks.includes(name));
    return async () => {
      for (let ms = 0; ms < DRAIN_MS && isReached && isCovered(); ms += STEP_MS)
        await sleep(STEP_MS);
    };
  };
}

/** Tells whether a container has a setting by which Traefik, caddy-docker-proxy or nginx-proxy finds it. */
function isRoutedByProxy(unit: string, content: string): boolean {
  // Most files need not be parsed.
  if (!/traefik|caddy|VIRTUAL_HOST/.test(content)) return false;
  const { model } = parseUnit(unit, content);
  if (model === undefined) return false;

  return withContainers(model).some(({ container }) => {
    const { labels = {}, environment = {} } = container ?? {};
    const hasLabel = Object.keys(labels).some((label) => /^(traefik|caddy)/.test(label));
    return hasLabel || "VIRTUAL_HOST" in environment;
  });
}

/** Returns the networks of the containers that mount the socket. `host` and `none` count too. */
function networksOfUsers({ view, models }: Parts): string[] {
  return [...view.units].flatMap(([name, { value }]) => {
    const model = mayMountSocket(value.content) ? models.get(name, value).model : undefined;
    if (model?.container === undefined || !mountsSocket(model)) return [];
    return [model.container.network, ...model.container.networks.map((network) => network.name)];
  });
}
