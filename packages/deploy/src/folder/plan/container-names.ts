/** Keeps a folder from giving a second container a name by which others already reach one. */
import type { Diagnostic } from "@flotilla/units";
import type { DeployContext } from "../../context.js";
import type { Draft } from "../compiler/draft.js";
import { draftsOf, type Folder } from "../compiler/folder.js";
import { type Deployed, readUnits } from "./deployed.js";

/** Reports each new ContainerName= that a container outside the folder would see twice. */
export async function takenContainerNames(
  { api }: DeployContext,
  folder: Folder,
  deployed: Deployed,
): Promise<Diagnostic[]> {
  const drafts = folder.units.flatMap(draftsOf);
  const newcomers = drafts.filter((draft) => isNewlyVisible(draft, deployed));
  if (newcomers.length === 0) return [];

  const own = new Set([...deployed.keys(), ...drafts.map(({ name }) => name.name)]);
  const outside = (await api.units())
    .filter(({ name, desired }) => !own.has(name) && desired !== "inactive")
    .map(({ name }) => name);
  const others = [...(await readUnits(api, outside)).values()].map(({ draft }) => draft);

  return newcomers.flatMap((draft): Diagnostic | [] => {
    const name = nameOf(draft);
    for (const namesake of others.filter((other) => nameOf(other) === name)) {
      const client = others.find((other) => canSee(other, draft) && canSee(other, namesake));
      if (client === undefined) continue;
      return {
        severity: "error",
        code: "conflicting-settings",
        message: `${namesake.name.name} is also called ${name}, and ${client.name.name} could reach either by that name.`,
        hint: "Choose another ContainerName=, or another network.",
        ...draft.placeOf(draft.lines("Container", "ContainerName").at(-1)),
      };
    }
    return [];
  });
}

/** Tells whether a container gets a name, or brings its name to another network. */
function isNewlyVisible(draft: Draft, deployed: Deployed): boolean {
  if (nameOf(draft) === undefined || draft.name.isTemplate) return false;
  const before = deployed.get(draft.name.name)?.draft;
  if (before === undefined || nameOf(before) !== nameOf(draft)) return true;
  return networksOf(draft).some((network) => !networksOf(before).includes(network));
}

function nameOf(draft: Draft): string | undefined {
  return draft.model()?.container?.name?.toLowerCase();
}

function networksOf(draft: Draft): string[] {
  const { container, pod } = draft.model() ?? {};
  return (container ?? pod)?.networks.map(({ name }) => name) ?? [];
}

function canSee(one: Draft, other: Draft): boolean {
  return networksOf(one).some((network) => networksOf(other).includes(network));
}
