import type { UnitInfo } from "@flotilla/client";
import type { DeployContext } from "../../context.js";
import type { Draft } from "../compiler/draft.js";
import { Graph } from "../compiler/graph.js";
import { type DeployedUnit, readMembers } from "./deployed.js";

/**
 * Returns the other units of their folders that start or stop with these. A machine does the same for its
 * own units, but it has no timers, and would forget it at a reboot.
 */
export async function companionsOf(
  { api }: Pick<DeployContext, "api">,
  units: readonly UnitInfo[],
  verb: "start" | "stop",
): Promise<string[]> {
  const names = new Set(units.map(({ name }) => name));
  const companions: string[] = [];
  for (const folder of new Set(units.flatMap((unit) => unit.folder ?? []))) {
    const members = await readMembers(api, folder);
    const memberOf = ({ name }: Draft): DeployedUnit => members.get(name.name)!;
    const graph = new Graph([...members.values()].map(({ draft }) => draft));
    const roots = graph.nodes.filter(({ name }) => names.has(name.name));
    const reached = verb === "start" ? graph.startedWith(roots) : graph.stoppedWith(roots);

    const needsRequest = (draft: Draft): boolean => {
      const { name, desired, target } = memberOf(draft);
      if (names.has(name)) return false;
      if (verb === "stop") return desired === "launched";

      const isNeighbour = (other: Draft): boolean =>
        reached.has(other) && other.name.type !== "timer" && memberOf(other).target === target;
      return desired !== "launched" && !graph.isJobOf(draft, isNeighbour);
    };
    const ordered = graph
      .inStartOrder()
      .filter((draft) => reached.has(draft) && needsRequest(draft));
    companions.push(...ordered.map(({ name }) => name.name));
  }
  return companions;
}
