/** Describes how other computers reach the services of a project. */

import type { IngressRule, PortMapping, UnitModel } from "@flotilla/units";
import { attachmentOf } from "@flotilla/units/internal";
import { instancesOf } from "../../state/units/instances.js";
import { parseUnit } from "../../state/units/unit-models.js";
import type { NamedFile } from "../../state/units/unit-resolver.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { claimsIn } from "./claims.js";

const LOOPBACK = /^(127\.|::1$)/;

/** The ways to reach one version of a service. */
export interface Exposure {
  readonly project: string;
  readonly service: string;
  /** Those that are published beyond loopback. */
  readonly ports: readonly PortMapping[];
  readonly usesHostNetwork: boolean;
  /** Without redirects. */
  readonly rules: readonly IngressRule[];
}

/** Returns the ports at which a file lets other computers in. */
export function publicPortsOf(file: NamedFile): Pick<Exposure, "ports" | "usesHostNetwork"> {
  return publicPortsIn(parseUnit(file.name, file.content).model);
}

/** Like {@link publicPortsOf}, for a parsed file. */
export function publicPortsIn(
  model: UnitModel | undefined,
): Pick<Exposure, "ports" | "usesHostNetwork"> {
  const { network, publishedPorts = [] } = attachmentOf(model) ?? {};
  const ports = publishedPorts.filter(({ ip = "" }) => !LOOPBACK.test(ip));
  return { ports, usesHostNetwork: network === "host" };
}

/** Returns the exposure of a file. Returns undefined if it belongs to no project. */
export function exposureOf(file: NamedFile): Exposure | undefined {
  const { compose } = parseUnit(file.name, file.content);
  if (compose === undefined) return undefined;
  const rules = claimsIn(file.name, file.content).flatMap(({ rule }) =>
    rule.redirect === undefined ? rule : [],
  );
  return { project: compose.project, service: compose.service, ...publicPortsOf(file), rules };
}

/** Returns the exposures of the units of some projects. A failed update leaves a template behind, so instances decide. */
export function deployedExposures(projects: ReadonlySet<string>, view: ClusterView): Exposure[] {
  if (projects.size === 0) return [];
  return [...view.units].flatMap(([name, { value }]) => {
    // A unit's file names its project. Parsing those of other projects would cost each plan more than its own.
    if (!projects.values().some((project) => value.content.includes(project))) return [];
    const { compose } = parseUnit(name, value.content);
    if (compose === undefined || !projects.has(compose.project)) return [];
    if (name.includes("@.") && instancesOf(name, view).length > 0) return [];
    return exposureOf({ name, content: value.content }) ?? [];
  });
}

/** Tells whether a version of a service publishes a container's port. */
export function publishes(
  { ports, usesHostNetwork }: Pick<Exposure, "ports" | "usesHostNetwork">,
  port: number,
  protocol: PortMapping["protocol"] = "tcp",
): boolean {
  const hasPort = ({ container, protocol: own }: PortMapping): boolean =>
    own === protocol && container.first <= port && port <= container.last;
  return usesHostNetwork || ports.some(hasPort);
}
