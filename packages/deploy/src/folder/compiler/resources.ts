import { basename } from "node:path";
import { parseBoolean } from "@flotilla/units";
import { type Draft, type Line, unquoted } from "./draft.js";
import { hasSameSettings, type Sources, splitInstance } from "./sources.js";

/** A `.network` or `.volume` file, as one unit uses it. */
export interface Resource {
  readonly file: Draft;
  /** The name in the cluster. */
  readonly name: string;
}

type Section = "Network" | "Volume";

/** In Network=, these words have a meaning of their own. */
const RESERVED = /^(?:default|bridge|host|none|private|pasta|slirp4netns|container|ns)\.network$/;

/**
 * Finds the file that defines a network or a volume. A unit may name the file, or the result as Podman
 * calls it. `line` has that `reference`.
 */
export function findResource(
  sources: Sources,
  section: Section,
  reference: string,
  { draft, line }: { readonly draft: Draft; readonly line: Line },
): Resource | undefined {
  const meant = draft.name.isTemplate ? reference : draft.expand(reference);
  const named = (files: Iterable<Draft>): NamedResource[] =>
    [...files].flatMap((file) => nameResource(file, section, meant) ?? []);

  const own = named(sources.resources.values());
  const found = own.find(({ isMeant }) => isMeant);
  if (found !== undefined) return found;

  const namesake = own.findLast(({ name }) => name === meant);
  if (namesake !== undefined) {
    const fileName = basename(namesake.file.path);
    const message = `${meant} is also the name of ${fileName}, which Podman would keep apart from it.`;
    const hint = `Write ${fileName} to use that, or give that file a ${section}Name=.`;
    draft.refuse(line, "conflicting-settings", message, hint);
    return undefined;
  }

  // The nearest directory above the folder decides. The other directories of the tree must agree.
  const { above, beside } = sources.sharedResources();
  const [inherited] = named(above).filter(({ isMeant }) => isMeant);
  const [shared, ...copies] = inherited
    ? [inherited]
    : named(beside).filter(({ isMeant }) => isMeant);
  if (shared === undefined) return undefined;

  const other = copies.find(({ file }) => !hasSameSettings(file, shared.file));
  if (other !== undefined) {
    const message = `${shared.file.path} and ${other.file.path} define ${meant} differently.`;
    draft.refuse(line, "conflicting-settings", message, "Copy the right one into the folder.");
  }
  sources.useResource(shared.file);
  return shared;
}

interface NamedResource extends Resource {
  /** The reference names its file, or its result as Podman calls it. */
  readonly isMeant: boolean;
}

/** Returns the resource that a file would be for a reference. A template takes its instance from that. */
function nameResource(file: Draft, section: Section, meant: string): NamedResource | undefined {
  const fileName = basename(file.path);
  const suffix = `.${section.toLowerCase()}`;
  if (!fileName.endsWith(suffix)) return undefined;

  const [template, given] = splitInstance(meant);
  const instance = file.name.instance || given || "%i";
  const stem = fileName.slice(0, -suffix.length).replace(/@.*/, () => `-${instance}`);
  const chosen = file
    .value(section, `${section}Name`)
    ?.replaceAll(/%./g, (specifier) => (specifier === "%i" ? instance : file.expand(specifier)));
  const inPodman = chosen ?? `systemd-${stem}`;
  // A unit that is started singly calls it by the file's stem too, and so finds the same data.
  const name = chosen ?? (RESERVED.test(fileName) ? inPodman : stem);
  return { file, name, isMeant: [meant, template].includes(fileName) || meant === inPodman };
}

/** The options of `podman run` that name a network or a volume. */
const REFERENCES: readonly (readonly [Section, RegExp])[] = [
  ["Network", /--net(?:work)?[=\s"']+([^:,\s"']+)/g],
  ["Volume", /(?:(?<!\S)-v|--volume|\b(?:source|src)=)[=\s"']*([^:,\s"']+)/g],
];

/** Refuses a PodmanArgs= that names a resource of the folder. It would get neither its name nor its settings. */
export function refuseResourceArguments(draft: Draft, section: string, sources: Sources): void {
  for (const line of draft.lines(section, "PodmanArgs")) {
    for (const [key, pattern] of REFERENCES) {
      for (const [, reference = ""] of line.value.matchAll(pattern)) {
        if (findResource(sources, key, reference, { draft, line }) === undefined) continue;
        const message = `PodmanArgs= cannot use ${reference}, which a file defines.`;
        draft.refuse(line, "unsupported-value", message, `Name it in ${key}= instead.`);
      }
    }
  }
}

/** Reports the keys of a resource's file that are not `honoured`. Only the `harmless` ones may be ignored. */
export function checkResourceKeys(
  file: Draft,
  section: Section,
  honoured: readonly string[],
  harmless: Readonly<Record<string, string>> = {},
): void {
  const known = [...honoured, `${section}Name`, "ServiceName", "Label"];
  for (const line of file.lines(section).filter(({ key }) => !known.includes(key))) {
    const effect = harmless[line.key];
    if (effect === undefined) refuseLine(file, line, "Remove it.");
    else if (parseBoolean(unquoted(line.value)) !== false) ignoreLine(file, line, effect);
  }
  for (const line of file.lines("Service").filter(({ key }) => key.startsWith("Exec"))) {
    refuseLine(file, line, "Move it to a .service file that the containers require.");
  }
}

export function refuseLine(file: Draft, line: Line, hint: string): void {
  file.refuse(line, "unsupported-key", `${line.key}=${line.value} is not supported.`, hint);
}

export function ignoreLine(file: Draft, line: Line, effect: string): void {
  file.warn(line, "ignored-key", `${line.key}=${line.value} is ignored: ${effect}.`, "Remove it.");
}

/** Gives a unit the dependencies of a resource, such as the mount that holds a volume. */
export function inheritDependencies(draft: Draft, { file }: Resource, sources: Sources): void {
  for (const { key, value } of file.lines("Unit")) {
    if (key === "RequiresMountsFor") draft.add("Unit", key, value);
    if (!["Requires", "BindsTo", "Wants", "After"].includes(key)) continue;

    const units = value.split(/\s+/).filter((word) => !sources.isResource(word));
    for (const word of units) draft.add("Unit", key, sources.unitOf(file.expand(word)));
  }
}
