import { NodeError } from "../../../errors.js";
import { volumesOf } from "../../../state/placement/ties.js";
import { factsOf } from "../../../state/units/definitions.js";
import { withContainers } from "../../../state/units/pods.js";
import { type CopyRecord, importVolume, listData } from "../../projects/index.js";
import { type Fill, findCheckpoint } from "../checkpoints/index.js";
import type { Target } from "../plan/plan-up.js";
import type { CopyOptions } from "./copy-record.js";
import { type CopySource, nameInCopy } from "./rules.js";
import type { CopyRules } from "./setting-rules.js";

/**
 * Returns the volumes and units of the source whose data a copy gets, with their names in the copy.
 */
export async function fillOf(
  project: string,
  { from, checkpointOf }: CopyRecord,
  options: CopyOptions,
): Promise<Fill> {
  const volumes = listData(from, options).flatMap((datum) => {
    const isRetiredLink = datum.state === "retired" && datum.volumes.every((copy) => copy.path);
    return datum.isExternal || isRetiredLink ? [] : datum.volumes;
  });
  const owned = volumes.flatMap(({ name, anonymous }) => (anonymous ? [] : name));
  // A checkpoint may have volumes that the source has removed since.
  const checkpoint =
    checkpointOf === undefined ? undefined : findCheckpoint(from, checkpointOf, options);
  const kept = (checkpoint?.parts ?? []).flatMap(({ name, id, owner }) =>
    id && !owner ? name : [],
  );
  const named = [...new Set([...owned.sort(), ...kept])].filter(
    (name) => !isSharedUpload(from, name),
  );

  // Pair the units that have anonymous volumes with the copy's. The data is copied only once, so
  // services that this request leaves out get theirs too.
  const units = [
    ...volumes.flatMap(({ anonymous, units }) => (anonymous ? units : [])),
    ...(checkpoint?.parts ?? []).flatMap(({ owner }) => owner?.unit ?? []),
  ]
    .map((name) => [name, project + name.slice(from.length)] as const)
    .filter(([, own]) => (options.ownership.ownerOf("unit", own) ?? project) === project);

  return {
    source: from,
    last: (await options.revisions.known(from)).at(-1),
    ...(checkpointOf && { revision: checkpointOf }),
    volumes: Object.fromEntries(
      named.map((name) => [name, nameInCopy({ project, from }, "volume", name)]),
    ),
    units: Object.fromEntries(units),
  };
}

/** Returns the copy's named volumes that no volume of the source fills, as after a change of name. */
export function unfilledVolumes(
  services: Target["services"],
  filled: Readonly<Record<string, string>>,
  rules: CopyRules,
): string[] {
  return services
    .flatMap(({ definition }) => factsOf(definition).model ?? [])
    .flatMap(withContainers)
    .flatMap(volumesOf)
    .filter((name) => rules.volumeFor(name) === name && !isSharedUpload(rules.project, name))
    .filter((name) => !Object.values(filled).includes(name));
}

/**
 * Throws NodeError if one of a new copy's volumes exists and is not its own. The copy would start
 * on that data, and delete it when it expires.
 */
export function refuseUsed(
  project: string,
  volumes: readonly string[],
  { ownership }: CopySource,
): void {
  for (const name of volumes) {
    const reason = ownership.whyNotClaim(project, "volume", name);
    if (!ownership.exists("volume", name) || reason === undefined) continue;
    throw new NodeError("project-conflict", `cannot create the volume ${name}: ${reason}`, {
      hint: "choose another project name with -p",
    });
  }
}

/**
 * Tells whether a volume is a shared upload. Its name depends on the project, so a copy uploads it
 * again.
 */
function isSharedUpload(project: string, volume: string): boolean {
  return importVolume(project, volume).source.type === "shared-upload";
}
