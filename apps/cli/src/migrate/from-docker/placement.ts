// Finds, while Docker serves, what would fail when Flotilla creates and starts all projects together.
import type { PlanRequest } from "@flotilla/client";
import { deploymentsOf } from "@flotilla/deploy/internal";
import { nameOf, projectOf } from "../docker/labels.js";
import { findMissingPaths } from "../docker/start-problems.js";
import type { DockerContainer } from "../docker/types.js";
import { findPortProblem, heldInDocker, publishedPortsOf } from "../plan/host-ports.js";
import type { NetworkFacts } from "../plan/networks.js";
import { isManager } from "../plan/roles.js";
import { type Row, refusal } from "../plan/rows.js";
import { type Pair, type Sides, sectionOf } from "../sides.js";
import type { Candidate } from "./examine.js";

/** A unit that the scheduler places: a container, or a pod with several. */
interface Placed {
  readonly project: string;
  readonly name: string;
  readonly content: string;
  readonly pairs: readonly Pair[];
  readonly starts: boolean;
}

/** Refuses each project that has a container which would get no machine, or would not start. */
export async function placementRefusals(
  sides: Sides,
  candidates: readonly Candidate[],
  facts: Pick<NetworkFacts, "containers" | "networks">,
): Promise<Row[]> {
  if (candidates.length === 0) return [];
  const unplaced = await unplacedRefusals(sides, candidates.flatMap(unitsOf));
  const starting = candidates.flatMap(({ moved, pairs }) =>
    pairs.filter(({ unit }) => moved.running.includes(unit)),
  );

  // Neither engine could start such a container again, so an undo would fail too.
  const rows = starting
    .flatMap(findMissingPaths)
    .map(({ project, text, hint }) => refusal(project, text, hint));

  const moving = candidates.map(({ moved }) => moved.name);
  const stops = (container: DockerContainer): boolean =>
    isManager(container) || moving.includes(projectOf(container) ?? "");
  const held = heldInDocker(facts.containers, stops);
  for (const { project, container } of starting) {
    for (const ports of publishedPortsOf(container, facts.networks)) {
      const problem = await findPortProblem(ports, held);
      if (problem === undefined) continue;
      const text = `${nameOf(container)} cannot start, because ${problem}`;
      rows.push(refusal(project, text, "free that port, or stop that container"));
    }
  }
  return [...unplaced, ...rows];
}

/** Lists the units that a project's creation places. A scheduled job gets a machine only when it runs. */
function unitsOf({ moved, read, pairs }: Candidate): Placed[] {
  const deployments = deploymentsOf(read.services).filter(({ timer }) => timer === undefined);
  return deployments.flatMap((deployment) => {
    const { instances, content, members = [deployment] } = deployment;
    return instances.map((name, index) => {
      const containers = members.map((member) => member.instances[index]);
      const own = pairs.filter(({ unit }) => containers.includes(unit));
      const starts = own.some(({ unit }) => moved.running.includes(unit));
      return { project: moved.name, name, content, pairs: own, starts };
    });
  });
}

/** Has the cluster's scheduler simulate both steps of the switch: all units are created, and then some start. */
async function unplacedRefusals({ api }: Sides, units: readonly Placed[]): Promise<Row[]> {
  const requestOf = (hasStarted: boolean): PlanRequest => ({
    units: units.map(({ name, content, starts }) => ({
      name,
      content,
      desired: hasStarted && starts ? "launched" : "loaded",
    })),
  });
  const plans = await Promise.all([api.plan(requestOf(false)), api.plan(requestOf(true))]);
  const waiting = plans.flatMap((plan) => plan.waiting);

  return units.flatMap(({ project, name, pairs }) => {
    const reason = waiting.find(({ unit }) => unit === name)?.reason;
    if (reason === undefined) return [];
    const shown = pairs.map(({ container }) => nameOf(container)).join(", ") || name;
    return refusal(project, `${shown} cannot be placed: ${reason}`, hintFor(pairs));
  });
}

function hintFor(pairs: readonly Pair[]): string {
  const needsCdi = pairs.some((pair) => sectionOf(pair).cdiDevices?.length);
  return needsCdi
    ? "a GPU needs a CDI file; for NVIDIA's, run nvidia-ctk cdi generate --output=/etc/cdi/nvidia.yaml"
    : "free what it needs, or change its ports, reservations or constraints";
}
