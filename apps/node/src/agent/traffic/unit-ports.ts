import type { UnitStatus } from "@flotilla/supervisor";
import type { UnitModel } from "@flotilla/units";
import { attachmentOf } from "@flotilla/units/internal";
import type { UnitFiles } from "../host/unit-files.js";
import { ownSockets } from "./own-sockets.js";
import { listenersOf, mayListen } from "./tcp-sockets.js";

/** How clients from outside the cluster reach a running unit. All ports are TCP ports of the unit. */
export interface UnitPorts {
  readonly pid: number;
  /** The owner of its network namespace. */
  readonly namespace: "own" | "pod" | "host";
  readonly routed: readonly number[];
  /** In a pod, those of the whole pod. */
  readonly published: readonly number[];
}

/** Reads a unit's ports from its loaded file. */
export function portsOf(status: UnitStatus, files: Pick<UnitFiles, "loaded">): UnitPorts {
  const { model } = files.loaded(status.name) ?? {};
  const pod = model?.container?.pod?.unit;
  const rules = model?.flotilla.ingress ?? [];
  const owner = pod === undefined ? "own" : "pod";
  return {
    pid: status.mainPid,
    namespace: status.address === undefined ? "host" : owner,
    routed: rules.filter(({ redirect }) => redirect === undefined).map(({ port }) => port),
    published: publishedPortsOf(pod === undefined ? model : files.loaded(pod)?.model),
  };
}

/**
 * Returns the ports on which a unit itself listens for other machines and containers. It is meant
 * for polling: it is cheap while nothing listens, and a single call can miss a listener.
 */
export async function openPorts({ pid, namespace, routed }: UnitPorts): Promise<number[]> {
  if (!(await mayListen(pid))) return [];

  const listeners = await listenersOf(pid);
  // An entrypoint's temporary server may use the service's own port on loopback.
  const reachable = listeners.filter(({ isLoopback }) => !isLoopback);
  if (namespace === "own" || reachable.length === 0) return reachable.map(({ port }) => port);

  // A route may lead to another container of the pod, as with an application behind a VPN.
  const own = await ownSockets(pid);
  return reachable
    .filter(({ port, inode }) => own.has(inode) || (namespace === "pod" && routed.includes(port)))
    .map(({ port }) => port);
}

function publishedPortsOf(model: UnitModel | undefined): number[] {
  const mappings = attachmentOf(model)?.publishedPorts ?? [];
  return mappings
    .filter(({ protocol }) => protocol === "tcp")
    .flatMap(({ container: { first, last } }) =>
      Array.from({ length: last - first + 1 }, (_, offset) => first + offset),
    );
}
