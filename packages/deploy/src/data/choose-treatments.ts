/** Gives an application's local paths their treatments. They depend on where its data is and its services can run. */
import type { Client, MachineInfo } from "@flotilla/client";
import type { MountOptions } from "@flotilla/compose/internal";
import { linksOn } from "./checkouts.js";
import type { ClusterPaths, PathSource, PathState, Treated } from "./cluster-conversion.js";
import { fetchEligibility, type IsEligible } from "./eligibility.js";
import { type DataFacts, type DataGroup, type DataUser, dataGroups } from "./groups.js";
import { hasStandby } from "./standby-loss.js";

/** Converts an application for the computer that runs this command. It changes nothing. */
export async function chooseTreatments<Result extends Treated>(
  api: Client,
  source: PathSource<Result>,
  state: PathState,
  options: MountOptions,
): Promise<ClusterPaths<Result>> {
  const { facts, local } = state;
  const conversion = local
    ? await convertOnMachine(api, source, options, local, facts)
    : await source.convert(options);
  return { ...state, source, conversion, groups: dataGroups(conversion.services, facts) };
}

/**
 * Converts an application on a machine of the cluster. A new path's treatment depends on where its services can
 * run, and only a conversion shows that. So a cluster of several machines can need up to three.
 */
async function convertOnMachine<Result extends Treated>(
  api: Client,
  source: PathSource<Result>,
  options: MountOptions,
  local: MachineInfo,
  facts: DataFacts,
): Promise<Result> {
  const links = linksOn(local.id, facts.volumes);
  const convert = (canRunHere: readonly string[], onlyHere: readonly string[]): Promise<Result> => {
    const canRun = (service: string): boolean => canRunHere.includes(service);
    const isOnlyChoice = (service: string): boolean => onlyHere.includes(service);
    return source.convert({
      ...options,
      localMachine: { id: local.id, canRun, isOnlyChoice, links },
    });
  };

  // First assume that every service runs only here, so that no new path is read.
  const all = source.serviceNames;
  let onlyHere = all;
  let conversion = await convert(all, onlyHere);
  const units = source.placementUnitsOf(conversion.services);
  const isEligible = await fetchEligibility(api, units, facts);
  const others = facts.machines.filter((machine) => machine !== local);
  const hasChoice =
    others.length > 0 &&
    conversion.binds.some((bind) => bind.inPlace && !options.linkedVolumes?.has(bind.volume));

  // Then drop that assumption for the services whose placement allows another machine.
  if (hasChoice) {
    const confined = conversion.services.filter(
      (service) => !others.some((other) => isEligible(other, [service])),
    );
    onlyHere = confined.map(({ service }) => service);
    conversion = await convert(all, onlyHere);
  }

  // The result shows which services share data, and so where that data lets them run.
  const groups = dataGroups(conversion.services, facts).filter((group) =>
    canRunOn(local, group, isEligible),
  );
  const tied = groups.filter((group) => {
    const hasPathInPlace = conversion.binds.some(
      ({ inPlace, volume }) => inPlace && group.volumes.includes(volume),
    );
    const canLeave =
      hasStandby(group) || others.some((other) => canRunOn(other, group, isEligible));
    return hasPathInPlace || !canLeave;
  });
  const canRunHere = servicesOf(groups);
  const tiedHere = servicesOf(tied).filter((service) => !onlyHere.includes(service));
  if (canRunHere.length === all.length && tiedHere.length === 0) return conversion;
  return convert(canRunHere, [...onlyHere, ...tiedHere]);
}

/** Tells whether a machine can run a group without a move of its data. */
function canRunOn(
  machine: MachineInfo,
  { services, homes, anonymousHome }: DataGroup<DataUser>,
  isEligible: IsEligible,
): boolean {
  return (
    machine.availability === "active" &&
    isEligible(machine, services) &&
    homes.every((home) => home.machine === machine.id) &&
    (anonymousHome ?? machine.id) === machine.id
  );
}

function servicesOf(groups: readonly DataGroup<DataUser>[]): string[] {
  return groups.flatMap(({ services }) => services.map(({ service }) => service));
}
