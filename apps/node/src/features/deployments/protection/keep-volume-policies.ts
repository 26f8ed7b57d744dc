/** Rewrites the files of a rollback, so that it changes no standby, snapshots or backups of data. */
import { splitPins, withPins } from "@flotilla/client/internal";
import {
  addAssignment,
  parseBoolean,
  parseUnitFile,
  removeAssignment,
  serviceNameOf,
  type UnitModel,
} from "@flotilla/units";
import {
  podContainerFiles,
  withoutPodContainers,
  withPodContainers,
} from "@flotilla/units/internal";
import { expandDirectory } from "../../../state/data/system-directories.js";
import { withContainers } from "../../../state/units/pods.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import type { NamedFile } from "../../../state/units/unit-resolver.js";

const SECTION = "X-Flotilla";
const KEY = "VolumePolicy";

/** The file of a container, or a pod's own. */
interface Part {
  readonly unit: string;
  readonly text: string;
  readonly model: UnitModel | undefined;
  /** The subpaths at which it mounts each volume or path, in order. */
  readonly mounts: ReadonlyMap<string, readonly string[]>;
}

/**
 * Gives the files of an earlier revision the `VolumePolicy=` lines that their containers have in the files
 * of `today`. Data without such a line keeps its earlier one, apart from an opt-out of backups. It is a
 * pure function.
 */
export function keepVolumePolicies<File extends NamedFile>(
  files: readonly File[],
  today: readonly NamedFile[],
): File[] {
  const present = today.flatMap(partsOf);
  const handedOver = standbysOfLeaving(present, files.flatMap(partsOf));

  return files.map((file) => {
    const parts = partsOf(file);
    const [own = "", ...members] = parts.map((part) => {
      const now = present.find(({ unit }) => unit === part.unit);
      return withPolicies(part, now, handedOver);
    });
    if ([own, ...members].every((text, index) => text === parts[index]?.text)) return file;

    const { source, pins } = splitPins(file.content);
    const containers = podContainerFiles(parseUnitFile(source)).map(({ file }, index) => ({
      file,
      content: members[index] ?? "",
    }));
    const text = containers.length > 0 ? withPodContainers(own, containers) : own;
    return { ...file, content: withPins(text, pins) };
  });
}

function partsOf({ name, content }: NamedFile): Part[] {
  const { model } = parseUnit(name, content);
  const file = parseUnitFile(splitPins(content).source);
  const members = podContainerFiles(file).map((member) => ({
    unit: serviceNameOf(member.file),
    text: member.content,
  }));

  return [{ unit: name, text: withoutPodContainers(file) }, ...members].map(({ unit, text }) => {
    const own = model && withContainers(model).find((other) => other.name.name === unit);
    // A pod's container may name a volume of the pod.
    const sections = [own?.container, model?.pod].flatMap((section) => section ?? []);
    const mounts = new Map<string, string[]>();
    for (const { name, subpath = "" } of sections.flatMap(({ volumes }) => volumes)) {
      if (name !== undefined) mounts.getOrInsert(name, []).push(subpath);
    }
    for (const { source } of sections.flatMap(({ binds }) => binds)) {
      mounts.set(expandDirectory(source), [""]);
    }
    return { unit, text, model: own, mounts };
  });
}

/** Returns, by volume, a line for each standby whose containers will no longer mount its volume. */
function standbysOfLeaving(
  present: readonly Part[],
  restored: readonly Part[],
): Map<string, string> {
  const asked = present.flatMap(({ unit, model }) =>
    (model?.flotilla.volumePolicies ?? []).flatMap(({ volume, standby }) =>
      standby ? { unit, volume, ...standby } : [],
    ),
  );
  const stays = ({ unit, volume }: (typeof asked)[number]): boolean =>
    restored.some((part) => part.unit === unit && part.mounts.has(volume));
  const staying = asked.filter(stays).map(({ volume }) => volume);
  return new Map(
    asked
      .filter(({ volume }) => !staying.includes(volume))
      .map(({ volume, maxLossMs }) => [volume, `${volume} max-loss=${maxLossMs}ms`]),
  );
}

/** Returns the text of a restored part with the lines that it is to have. `now` is that part today. */
function withPolicies(
  part: Part,
  now: Part | undefined,
  handedOver: ReadonlyMap<string, string>,
): string {
  const earlier = linesOf(part.text);
  const shared = [...part.mounts.keys()].filter((data) => now?.mounts.has(data));
  const today = linesOf(now?.text ?? "").filter((line) => shared.includes(dataOf(line)));

  const restored = earlier
    .filter((line) => !today.some((other) => dataOf(other) === dataOf(line)))
    .map((line) => (shared.includes(dataOf(line)) ? withoutOptOut(line) : line));
  // The opt-out of one subpath must not reach another.
  const hasSameMounts = (data: string): boolean =>
    `${part.mounts.get(data)}` === `${now?.mounts.get(data)}`;
  const kept = today.map((line) => (hasSameMounts(dataOf(line)) ? line : withoutOptOut(line)));
  const added = [...handedOver].flatMap(([data, line]) => (part.mounts.has(data) ? line : []));

  // A line without options only keeps the place of a mount among those that have some.
  const all = [...restored, ...kept, ...added];
  const lines = all.filter((line) =>
    all.some((other) => dataOf(other) === dataOf(line) && wordsOf(other).length > 1),
  );
  if (`${lines}` === `${earlier}`) return part.text;

  let file = removeAssignment(parseUnitFile(part.text), SECTION, KEY);
  for (const line of lines) file = addAssignment(file, SECTION, KEY, line);
  // A service that differed only in these lines then has nothing to deploy.
  return now && settingsOf(now.text) === settingsOf(file.text) ? now.text : file.text;
}

/** Returns the values of a file's `VolumePolicy=` lines. An empty one resets the list. */
function linesOf(text: string): string[] {
  const values = parseUnitFile(text).values(SECTION, KEY);
  return values.slice(values.lastIndexOf("") + 1);
}

function wordsOf(line: string): string[] {
  return line.match(/(?:"(?:\\.|[^"\\])*"|'[^']*'|\S)+/g) ?? [];
}

/** Returns the volume or path that a line is for. */
function dataOf(line: string): string {
  const [word = ""] = wordsOf(line);
  const name = word.replaceAll('"', "").replaceAll("%%", "%");
  return name.startsWith("/") ? name : name.replace(/\.volume$/, "");
}

function withoutOptOut(line: string): string {
  const isOptOut = (word: string): boolean => {
    const [, method = ""] = /^backup=(.*)/.exec(word.replaceAll('"', "")) ?? [];
    return method === "none" || parseBoolean(method) === false;
  };
  const words = wordsOf(line);
  return words.some(isOptOut) ? words.filter((word) => !isOptOut(word)).join(" ") : line;
}

/** Returns a text that is equal for files which differ only in their layout. */
function settingsOf(text: string): string {
  const assignments = parseUnitFile(text).assignments.map(({ section, key, value }) => ({
    key: `${section}.${key}`,
    value,
  }));
  return JSON.stringify(assignments.toSorted((a, b) => a.key.localeCompare(b.key)));
}
