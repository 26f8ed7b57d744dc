import { NodeError } from "../../../errors.js";
import { factsOf } from "../../../state/units/definitions.js";
import type { FeatureContext } from "../../feature.js";
import {
  inNamespace,
  type Projects,
  resourcesOf,
  type StoredRevision,
  type UnitGroup,
} from "../../projects/index.js";
import { currentVersion } from "../../secrets/index.js";

type Source = Pick<FeatureContext, "view"> & Pick<Projects, "ownership">;

/** Throws NodeError if an image, a secret or a volume that these groups of a revision need is gone. */
export function refuseMissing(
  project: string,
  revision: StoredRevision,
  groups: readonly UnitGroup[],
  withData: boolean,
  source: Source,
): void {
  const volumes = withData ? externalVolumes(project, revision, source) : revision.volumes;
  const problems = new Set(
    groups.flatMap((group) => missingParts(project, group, volumes, source)),
  );
  if (problems.size === 0) return;
  const message = `cannot restore revision ${revision.revision} of project ${project}`;
  throw new NodeError("project-conflict", message, {
    diagnostics: [...problems],
    hint: "nothing was changed; choose another revision, or run up with the earlier Compose file",
  });
}

/** Returns the volumes of a revision that a rollback with data does not create again. */
function externalVolumes(
  project: string,
  { volumes }: StoredRevision,
  { ownership }: Source,
): string[] {
  const { external = [] } = ownership.project(project) ?? {};
  return volumes.filter(
    (name) =>
      external.includes(`volume/${name}`) ||
      (ownership.ownerOf("volume", name) ?? project) !== project,
  );
}

/** Describes each image, secret, config file and volume that a group needs and that is gone. */
function missingParts(
  project: string,
  group: UnitGroup,
  volumes: readonly string[],
  source: Source,
): string[] {
  const missing = [
    ...missingPinned(group, source),
    ...missingVolumes(project, group, volumes, source),
  ];
  return missing.map((part) => `${group.service}: the ${part} no longer exists`);
}

function missingPinned({ definition }: UnitGroup, { view }: Source): string[] {
  return Object.entries(definition.pins).flatMap(([key, version]) => {
    const [kind, reference] = key.split(/:(.*)/);
    if (kind === "image") {
      return view.records.image.has(version) ? [] : `image ${reference}@${version}`;
    }
    const isStored = kind === "secret" || kind === "config";
    return isStored && !currentVersion(view, key) ? `${kind} ${reference}` : [];
  });
}

/** Names those of `volumes` that a group mounts and that are gone. It would start on empty ones. */
function missingVolumes(
  project: string,
  group: UnitGroup,
  volumes: readonly string[],
  { view, ownership }: Source,
): string[] {
  // Another project may have taken a name that was derived from this one's.
  const isThere = (volume: string): boolean =>
    view.records.volume.has(volume) &&
    (!inNamespace(project, "volume", volume) ||
      ownership.ownerOf("volume", volume) === undefined ||
      ownership.mayUse(project, "volume", volume) ||
      ownership.project(project)?.external?.includes(`volume/${volume}`) === true);

  const { model } = factsOf(group.definition);
  const resources = model ? resourcesOf(model) : [];
  return resources
    .filter(({ kind, name }) => kind === "volume" && volumes.includes(name) && !isThere(name))
    .map(({ name }) => `volume ${name}`);
}
