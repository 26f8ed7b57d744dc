// The services that a one-off container needs. A deployed one is at most started, and never changed.

import type { UnitInfo } from "@flotilla/client";
import { managerWithout } from "@flotilla/client/internal";
import type { Project } from "@flotilla/compose";
import { dependencyOrder } from "@flotilla/compose/internal";
import { deployedServices, type ImageOptions, isInOthersPod } from "@flotilla/deploy/internal";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { fetchPlan } from "../../projects/deployment/plan.js";
import { deploy } from "../../projects/deployment/submit.js";
import { warnOfUnappliedEdits } from "../../projects/edits/warnings.js";
import type { Invocation } from "../../projects/invocation.js";
import { up } from "./up/index.js";

/** Starts deployed services as they are, and waits until the `awaited` ones are healthy or have completed. */
export async function startDeployed(
  context: Context,
  project: string,
  services: readonly string[],
  awaited: readonly string[],
): Promise<void> {
  if (services.length === 0) return;
  const request = { action: "start", services, asDependencies: { awaited } } as const;
  // If they all run, it need not wait for a deployment of the project.
  const plan = await fetchPlan(context, project, request);
  if (plan.services.some(({ action }) => action !== "none"))
    await deploy(context, project, request);
}

/**
 * Starts what a service needs, directly or not. `selected` has those and the service. Only the ones that
 * are not deployed are created from the local files.
 */
export async function provideDependencies(
  invocation: Invocation,
  { project, selected }: { readonly project: Project; readonly selected: ReadonlySet<string> },
  service: string,
  images: ImageOptions,
): Promise<void> {
  const { context } = invocation;
  const needed = dependencyOrder(project).filter((name) => {
    const { triggers, hook } = project.services[name]!;
    // The caller runs the jobs, and a one-off container has no hooks.
    return selected.has(name) && name !== service && !triggers && hook?.service !== service;
  });
  if (needed.length === 0) return;
  const [units, machines] = await Promise.all([context.api.units(), context.api.machines()]);
  const deployed = deployedServices(units, project.name);
  const outdated = managerWithout(machines, "deployed-revisions");
  if (outdated !== undefined) {
    const idle = needed.filter((name) => !isProvided(deployed.get(name)?.instances));
    return refuseIdle(idle, outdated.name);
  }
  const awaited = awaitedBy(project, selected);

  const kept = needed.filter((name) => deployed.has(name));
  if (kept.length > 0) await warnOfUnappliedEdits(invocation, "start", project.name, kept);

  // Each kind may depend on the other, so they take turns in the order of their dependencies.
  const creation = { ...images, deps: false, recreate: false, keepsSettings: true, awaited };
  for (const names of consecutive(needed, (name) => deployed.has(name))) {
    if (deployed.has(names[0]!)) await startDeployed(context, project.name, names, [...awaited]);
    else await up(invocation, names, creation);
  }
}

/** Tells whether a service is deployed, and all of its containers run or have completed. */
function isProvided(instances: readonly UnitInfo[] | undefined): boolean {
  return instances?.every(({ finished, run }) => finished || run?.type === "running") ?? false;
}

/** A manager of an earlier release cannot provide a dependency without changing the project. */
function refuseIdle(idle: readonly string[], manager: string): void {
  if (idle.length === 0) return;
  const cause = `the manager ${manager} runs an earlier release`;
  throw new CliError(`cannot start ${idle.join(", ")} for a one-off container: ${cause}`, {
    hint: "start them with flotilla compose start or up first, or add --no-deps",
  });
}

/** Removes the deployed services that the Compose files no longer define. */
export async function removeOrphans(context: Context, project: Project): Promise<void> {
  const defined = [...Object.keys(project.services), ...project.disabledServices];
  const deployed = deployedServices(await context.api.units(), project.name).values();
  const services = [...deployed]
    .filter((each) => !defined.includes(each.service) && !isInOthersPod(each))
    .map((each) => each.service);
  if (services.length > 0) await deploy(context, project.name, { action: "down", services });
}

/** Returns the services that these need to be healthy or completed, rather than only started. */
function awaitedBy({ services }: Project, names: ReadonlySet<string>): Set<string> {
  const needs = [...names].flatMap((name) => Object.entries(services[name]?.depends_on ?? {}));
  return new Set(needs.flatMap(([name, one]) => (one.condition === "service_started" ? [] : name)));
}

/** Splits a list wherever the result of `kindOf` changes. */
function consecutive(names: readonly string[], kindOf: (name: string) => boolean): string[][] {
  const groups: string[][] = [];
  for (const name of names) {
    const last = groups.at(-1);
    if (last !== undefined && kindOf(last[0]!) === kindOf(name)) last.push(name);
    else groups.push([name]);
  }
  return groups;
}
