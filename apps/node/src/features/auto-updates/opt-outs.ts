/** Releases up to 0.5.0 wrote nothing for `auto-update: false`, so their units may hide an opt-out. */
import { isOfFolder, type Member } from "../deployments/index.js";
import { type ProjectSpec, settingsOf } from "../projects/index.js";
import type { Watch } from "./watches.js";

/** The first value of Format= whose units always show an opt-out. */
const FORMAT_WITH_OPT_OUT = 4;

/** Returns why the cluster's setting may only report a tag's new image, if an opt-out may be hidden. */
export function hiddenOptOutOf(
  { isInherited, users }: Watch,
  applied: ProjectSpec,
): string | undefined {
  if (!isInherited) return undefined;
  const unknown = users.filter((member) => !isOfFolder(member) && !isOptOutKnown(member, applied));
  if (unknown.length === 0) return undefined;

  const names = unknown.map(({ service }) => service).join(", ");
  return (
    `an earlier release deployed ${names}, and did not record auto-update: false; ` +
    "the general setting applies after one flotilla compose up in the project's directory"
  );
}

function isOptOutKnown({ facts, group }: Member, applied: ProjectSpec): boolean {
  const { format = 1 } = facts.composeSection ?? {};
  if (format >= FORMAT_WITH_OPT_OUT) return true;

  // An unchanged service keeps its earlier format through an `up`, so only the declaration can tell.
  // A rollback to a revision without `spec` may keep the settings, but it removes the source.
  const settings = settingsOf(applied).services[group.name];
  return applied.source !== undefined && settings?.isOptOutKnown === true;
}
