// A `scale` is an `up` of deployed services with other numbers of replicas.

import type { ScaleRequest } from "@flotilla/client";
import { NodeError } from "../../../errors.js";
import { factsOf } from "../../../state/units/definitions.js";
import { templateOf } from "../plan/names.js";
import { conditionsOf } from "../plan/project-state.js";
import type { UnattendedUp } from "../plan/request.js";
import type { RestoredService } from "../plan/wanted.js";
import { requireDeployed } from "../update/deployed.js";
import { isOfFolder, type Member, membersOf } from "../update/members.js";
import {
  type DerivedOptions,
  derivedUp,
  memberNamed,
  type StoredService,
  storedServices,
} from "./stored-services.js";

/** Returns the `up` that carries out a `scale`. Throws NodeError if a service cannot be scaled. */
export function scaleAsUp(
  project: string,
  { replicas, dependencies = true }: ScaleRequest,
  options: DerivedOptions,
): UnattendedUp {
  const members = membersOf(requireDeployed(project, options), options.view);
  const stored = storedServices(project, options);
  const serviceOf = ({ group }: Member): StoredService =>
    stored.find((each) => each.group.name === group.name)!;

  const scaled = Object.entries(replicas).map(([name, count]) =>
    withReplicas(serviceOf(replicatedService(project, name, members)), count),
  );
  const running = scaled.filter(({ instances }) => instances.length > 0).map(({ unit }) => unit);
  const needed = dependencies ? dependenciesOf(running, members) : [];
  const others = stored
    .filter(({ group }) => needed.includes(group.name))
    .filter(({ group }) => !scaled.some(({ unit }) => unit === group.name));
  return derivedUp([...scaled, ...others.map(({ unchanged }) => unchanged)]);
}

/** Returns a service with the replicas 1 to `count`. */
export function withReplicas({ unchanged }: StoredService, count: number): RestoredService {
  const instances = Array.from({ length: count }, (_, index) =>
    unchanged.unit.replace("@.", `@${index + 1}.`),
  );
  return { ...unchanged, instances, scaled: true };
}

function replicatedService(project: string, name: string, members: readonly Member[]): Member {
  const member = memberNamed(project, name, members);
  const refusal = (cause: string, hint: string): NodeError =>
    new NodeError("bad-request", `cannot scale ${name}: ${cause}`, { hint });
  const { group } = member;
  if (isOfFolder(member)) {
    throw refusal(`${project} is a folder of units`, "flotilla scale adds instances of a template");
  }
  if (!factsOf(group.definition).model?.name.isTemplate) {
    throw refusal("it runs on every machine", "change its deploy.mode, and run up");
  }
  if (group.service !== name) {
    throw refusal(`it shares the network of ${group.service}`, `scale ${group.service}`);
  }
  return member;
}

/** Returns the deployed units that these wait for, directly or not. */
function dependenciesOf(units: readonly string[], members: readonly Member[]): string[] {
  const found = new Set(units);
  // The loop also visits the units that it adds.
  for (const name of found) {
    const conditions = members
      .filter(({ group }) => group.name === name)
      .flatMap(({ model }) => conditionsOf(model));
    const awaited = conditions.map(({ unit }) => templateOf(unit));
    for (const { group, model } of members) {
      if (awaited.includes(model.name.name)) found.add(group.name);
    }
  }
  return [...found].filter((name) => !units.includes(name));
}
