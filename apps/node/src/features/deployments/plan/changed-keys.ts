import { formatReference, tryParseReference } from "@flotilla/image/reference";
import {
  asSubmitted,
  formatSetting,
  renderDefinition,
  type UnitDefinition,
} from "@flotilla/units/internal";
import { factsOf } from "../../../state/units/definitions.js";
import { imagesIn } from "../../images/index.js";
import { versionOf } from "../../projects/index.js";
import type { ProjectState } from "./project-state.js";
import type { Wanted } from "./wanted.js";

/** Takes the place of a service's changed keys if it or another service joins or leaves its pod. */
export const REGROUPED = "its pod";

/** Tells whether two definitions differ at most in their pins and in the mark of `--force-recreate`. */
export function isSubmittedAlike(a: UnitDefinition, b: UnitDefinition): boolean {
  return renderDefinition(asSubmitted(a)) === renderDefinition(asSubmitted(b));
}

/** Returns the keys in which a stored file differs from the wanted one. It is empty if the file is current. */
export function changedKeys(wanted: Wanted, stored: UnitDefinition, state: ProjectState): string[] {
  if (wanted.isRestored && versionOf(stored) === versionOf(wanted.definition)) return [];

  const keys = new Set(hasNewImage(wanted, stored, state) ? ["Image"] : []);
  if (isSubmittedAlike(stored, wanted.definition) && !wanted.isRestored) return [...keys];
  if (hasOtherMembers(wanted, stored)) return [REGROUPED];

  const before = valuesByKey(stored);
  const after = valuesByKey(wanted.definition);
  for (const key of [...after.keys(), ...before.keys()]) {
    if (before.get(key) !== after.get(key)) keys.add(key);
  }
  // If no value differs, then the order of the lines or a comment does.
  return keys.size === 0 ? ["layout"] : [...keys];
}

/** Tells whether a reference is to name another digest than in the stored file. A pod has several references. */
export function hasNewImage(wanted: Wanted, stored: UnitDefinition, state: ProjectState): boolean {
  const pinned = imagesIn(stored.pins);
  const images = wantedImages(wanted, state);
  return images.entries().some(([reference, digest]) => pinned.get(reference) !== digest);
}

/** Returns the digests that a rollback's file pins, or else those that its references name now. */
function wantedImages(wanted: Wanted, state: ProjectState): Map<string, string> {
  if (wanted.isRestored) return imagesIn(wanted.definition.pins);

  const images = new Map<string, string>();
  for (const { model } of wanted.members) {
    const image = model.container?.image ?? "";
    const reference = tryParseReference(image);
    const digest = state.digestOf(image);
    if (reference && digest) images.set(formatReference(reference), digest);
  }
  return images;
}

/** Tells whether a wanted pod has other containers than its stored file. */
function hasOtherMembers({ unit, model, members }: Wanted, stored: UnitDefinition): boolean {
  if (model.pod === undefined) return false;

  const containers = factsOf(stored, unit).model?.pod?.containers ?? [];
  const names = containers.map((container) => container.model.name.name);
  return names.length !== members.length || members.some((member) => !names.includes(member.unit));
}

/** Returns the joined values of each key. */
function valuesByKey({ sections }: UnitDefinition): Map<string, string> {
  const values = new Map<string, string>();
  const settings = sections.flatMap(({ entries }) =>
    entries.flatMap(({ setting }) => setting ?? []),
  );
  for (const [key, value] of settings.map(formatSetting)) {
    const shownKey = settingOf(key, value);
    values.set(shownKey, `${values.get(shownKey) ?? ""}\n${value}`);
  }
  return values;
}

/** Returns the key of the setting that a line stands for. Some are stored as a secret or a label. */
function settingOf(key: string, value: string): string {
  if (key === "Secret" && value.endsWith("=variables")) return "Environment";
  if (key !== "Label") return key;
  if (value.startsWith("flotilla.log-")) return "LogOpt";
  return value.startsWith("flotilla.start-interval-ms=") ? "HealthStartupInterval" : key;
}
