import { dirname, join } from "node:path";
import type { Client, UnitInfo } from "@flotilla/client";
import {
  podFileOf,
  readTemplateFile,
  readUnitFile,
  unitArgument,
} from "@flotilla/deploy/internal/units";
import { podNameOf } from "@flotilla/units/internal";

/** Returns the path of the pod if an argument names the local file of one of its containers. */
export function podPathOf(arg: string): string | undefined {
  try {
    const unit = unitArgument(arg);
    const isContainer = unit.path.endsWith(".container");
    const pod = podFileOf(readUnitFile(unit) ?? (isContainer ? readTemplateFile(unit) : "") ?? "");
    if (!pod?.endsWith(".pod")) return undefined;
    const instance = pod.replace(/@\.pod$/, () => `@${unit.name.instance ?? ""}.pod`);
    return join(dirname(unit.path), instance);
  } catch {
    // The command reports it when it comes to this argument.
    return undefined;
  }
}

/**
 * Divides the arguments of submit, load and start into two rounds. A container enters the cluster as
 * a part of its pod's file, so the pod goes `first` if the container is new or is to be replaced.
 */
export async function podsFirst(
  api: Client,
  args: readonly string[],
  replace: boolean,
): Promise<{ readonly first: string[]; readonly containers: string[] }> {
  const pods = args.map(podPathOf);
  const first = args.filter((_, index) => pods[index] === undefined);
  const containers: string[] = [];
  for (const [index, arg] of args.entries()) {
    const pod = pods[index];
    if (pod === undefined) continue;
    const { name, isTemplate } = unitArgument(arg).name;
    if (!isTemplate) containers.push(arg);
    const isNeeded = replace || isTemplate || (await api.findUnit(name)) === undefined;
    if (isNeeded && !first.some((one) => nameOf(one) === nameOf(pod))) first.push(pod);
  }
  return { first, containers };
}

/** Puts the containers of each pod after it, if they have its desired state. */
export async function withTheirContainers(
  api: Client,
  units: readonly UnitInfo[],
): Promise<readonly UnitInfo[]> {
  if (!units.some(({ name }) => podNameOf(name))) return units;
  const listed = new Set(units.map(({ name }) => name));
  const others = (await api.units()).filter(({ name, pod }) => pod && !listed.has(name));
  return units.flatMap((unit) => [
    unit,
    ...others.filter(({ pod, desired }) => pod === unit.name && desired === unit.desired),
  ]);
}

/** Adds the containers of the pods that the arguments name. A pod's template adds their templates. */
export async function withContainerArguments(
  api: Client,
  args: readonly string[],
): Promise<string[]> {
  const pods = args.map(nameOf).filter(podNameOf);
  if (pods.length === 0) return [...args];
  const templateOf = (name: string): string => name.replace(/@.*\./, "@.");
  const containers = (await api.units()).flatMap(({ name, pod = "" }) => {
    if (pods.includes(pod)) return name;
    return pods.includes(templateOf(pod)) ? templateOf(name) : [];
  });
  return [...new Set([...args, ...containers])];
}

/** Leaves out the containers of pods that are among the arguments. */
export async function withoutPodContainers(
  api: Client,
  args: readonly string[],
): Promise<readonly string[]> {
  const names = new Set(args.map(nameOf));
  if (args.length < 2 || ![...names].some(podNameOf)) return args;
  const units = (await api.units()).filter(({ pod }) => pod !== undefined && names.has(pod));
  return args.filter((arg) => !units.some(({ name }) => name === nameOf(arg)));
}

/** Returns the unit that an argument names, or the argument itself if it is not valid. */
export function nameOf(arg: string): string {
  try {
    return unitArgument(arg).name.name;
  } catch {
    return arg;
  }
}
