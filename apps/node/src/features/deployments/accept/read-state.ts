import { lostMachineOf } from "../../../state/placement/departures.js";
import { definitionOfUnit } from "../../../state/units/definitions.js";
import { type CopyRecord, declarationOf, settingsOf } from "../../projects/index.js";
import { dataIdOf } from "../../volumes/index.js";
import { readInPlaceFacts } from "../plan/in-place.js";
import type { ProjectState } from "../plan/project-state.js";
import type { Request } from "../plan/request.js";
import type { Command } from "./handlers/handler.js";
import { chosenDigest, tagScope } from "./image-tags.js";
import type { Parts } from "./parts.js";
import { isOfFolder } from "./project-kind.js";

/** Reads what the planner needs to know about a project, except its volumes. */
export async function readState(
  { project, caller, staged, given }: Command<Request>,
  parts: Pick<Parts, "view" | "models" | "reader" | "digestOf" | "ownership" | "revisions">,
  copy?: CopyRecord,
): Promise<ProjectState> {
  const { view, reader, digestOf } = parts;
  const scope = await tagScope(project, copy, parts);
  // A rollback with data stops every container anyway.
  const restoresData = given.action === "rollback" && given.data === true;
  const isLimited = caller.project !== undefined;
  const named = given.action === "up" && isOfFolder(given) && !isLimited ? given.services : [];
  const joining =
    named.length > 0
      ? reader.joining(
          project,
          named.map(({ unit }) => unit),
        )
      : [];
  return {
    project,
    ...(!restoresData && { inPlace: readInPlaceFacts(view, isLimited) }),
    units: [...reader.units(project, { isLimited }), ...joining],
    volumes: new Map(),
    digestOf: (reference) => chosenDigest(staged, reference) ?? digestOf(reference, caller, scope),
    dataIdOf: (volume) => dataIdOf(view, volume),
    homeOf(volume) {
      const home = view.records.volume.get(volume)?.value;
      return home && { name: home.machineName, isUp: view.machines.has(home.machine) };
    },
    lostMachineOf: (unit) => lostMachineOf(view, unit),
    boundsOf: (template) => view.records.autoscaler.get(template)?.value.policy,
    settings: () => settingsOf(declarationOf(project, parts).applied).services,
    incomingFile(unit) {
      const { phase, hash = "", contents } = view.rollouts.get(unit)?.value ?? {};
      const content = phase === "running" || phase === "paused" ? contents?.[hash] : undefined;
      return content === undefined ? undefined : definitionOfUnit(unit, { content }, parts.models);
    },
  };
}
