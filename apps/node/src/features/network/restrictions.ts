import type { NetworkRestrictions } from "@flotilla/client";
import { composeServiceOf } from "@flotilla/client/internal/status";
import { isConfined } from "../../state/capabilities/confined.js";
import { isInCopy } from "../../state/units/copy-pin.js";
import {
  isRestricted,
  type JoinedNetwork,
  joinedNetworks,
} from "../../state/units/unit-networks.js";
import { declaredRestrictions, type Ownership } from "../projects/index.js";
import type { PoolSource } from "./subnets/known-pools.js";

/** A network as one unit of a project has it. */
interface NetworkUse extends JoinedNetwork {
  readonly project: string;
  /** The unit is neither a limited caller's nor a copy's. Those speak only for their own networks. */
  readonly isTrusted: boolean;
}

/**
 * Returns the restrictions of the networks that have any, by name. The first of these sources that knows
 * a network decides, so that its owner can lift a restriction which other projects still repeat:
 *
 * 1. the owner's units;
 * 2. the owner's declaration, which outlasts `down`;
 * 3. the units of other projects that define it, because a network that was joined first gets no owner;
 * 4. the units that have joined it. As in Docker, it keeps its settings while a container uses it.
 */
export function networkRestrictions(
  { view, models }: PoolSource,
  ownership: Ownership,
): Map<string, NetworkRestrictions> {
  const uses = networkUses({ view, models });
  const owned = uses.filter(({ name, project }) => ownership.ownerOf("network", name) === project);
  const declared = [...view.records.project.keys()].flatMap((project) =>
    declaredRestrictions(project, { view, models, ownership }),
  );
  const trusted = uses.filter(({ isTrusted }) => isTrusted);
  const defined = trusted.filter(
    ({ name, project }) => !ownership.project(project)?.external?.includes(`network/${name}`),
  );

  const decided = new Map<string, NetworkRestrictions>();
  for (const source of [owned, declared, defined, trusted]) {
    const undecided = source.filter(({ name }) => !decided.has(name));
    for (const { name, restrictions } of undecided) {
      decided.set(name, { ...decided.get(name), ...restrictions });
    }
  }
  return new Map(
    [...decided].filter(([name, restrictions]) => isRestricted({ name, restrictions })),
  );
}

function networkUses({ view, models }: PoolSource): NetworkUse[] {
  return [...view.units].flatMap(([unit, { value }]) => {
    // A folder's settings of a network apply only to its own units.
    const parsed = models.get(unit, value);
    const { model } = parsed;
    const compose = composeServiceOf(parsed);
    if (model === undefined || compose === undefined) return [];

    const isTrusted = !isConfined(value.content) && !isInCopy(value.content);
    return joinedNetworks(model).map((network) => ({
      ...network,
      project: compose.project,
      isTrusted,
    }));
  });
}
