import type { KnownOverride } from "@flotilla/compose/convert";
import { isSameContainer } from "@flotilla/units/internal";
import { definitionOf } from "../project/definitions.js";
import { deploymentsOf } from "../project/pods.js";
import type { ClusterConversion } from "./cluster-conversion.js";
import { outdatedMounts } from "./outdated-mounts.js";
import { hasStandby } from "./standby-loss.js";

/**
 * Marks this machine's overrides whose services get new containers anyway. The upload behind an override is
 * never refreshed, so a unit should stop naming it as soon as that costs no restart.
 */
export function markEndingOverrides(
  overrides: readonly KnownOverride[],
  cluster: ClusterConversion,
  isForced: (service: string) => boolean = () => false,
): KnownOverride[] {
  if (overrides.length === 0) return [];
  const { conversion, groups, local } = cluster;
  const recreated = recreatedServices(cluster, isForced);

  // A linked volume would keep these from failing over.
  const withStandby = groups.filter(hasStandby).flatMap(({ services }) => services);
  for (const { service } of withStandby) recreated.delete(service);

  return overrides.map((override) => {
    const { machine, service, source } = override;
    // The link to a missing file would be an empty directory.
    const isPresent = conversion.binds.some((bind) => bind.source === source && bind.hasContent);
    return { ...override, isEnding: machine === local?.id && isPresent && recreated.has(service) };
  });
}

/** Returns the services whose unit or mounted files have changed, with the other members of their pods. */
function recreatedServices(
  cluster: ClusterConversion,
  isForced: (service: string) => boolean,
): Set<string> {
  const { conversion, facts } = cluster;
  const outdated = outdatedMounts(cluster, conversion.binds);
  const recreated = deploymentsOf(conversion.services).flatMap((deployment) => {
    const services = (deployment.members ?? [deployment]).map(({ service }) => service);
    const { unit } = deployment;
    const deployed = definitionOf({ unit, content: facts.deployed.get(unit) ?? "" });
    const hasChanged = !isSameContainer(definitionOf(deployment), deployed);
    const isRenewed = services.some((service) => isForced(service) || outdated.has(service));
    return hasChanged || isRenewed ? services : [];
  });
  return new Set(recreated);
}
