import { readdirSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { splitPins } from "@flotilla/client/internal";
import {
  checkDropIn,
  containerNameOf,
  formatDiagnostic,
  isValidUnitName,
  parseUnitFile,
  parseUnitName,
  quadletDropIns,
  serviceNameOf,
  type UnitName,
} from "@flotilla/units";
import { podNameOf, unitDropIns } from "@flotilla/units/internal";
import { DeployError } from "../errors.js";
import { checkUnitSize, limitedFileSystem, readUnmarkedText } from "./unit-file-limit.js";

/** A unit and the local folder in which its drop-in folders lie. */
export interface DropInOwner {
  readonly name: UnitName;
  readonly folder: string;
  readonly isContainer: boolean;
}

/** Returns the paths of a unit's drop-ins in order. Those of a `.container` or `.pod` come before its service's. */
export function dropInsOf({ name: { name }, folder, isContainer }: DropInOwner): readonly string[] {
  const fileSystem = limitedFileSystem();
  const container = isContainer ? containerNameOf(name) : podNameOf(name);
  return [
    ...(container === undefined ? [] : quadletDropIns(container, resolve(folder), fileSystem)),
    ...unitDropIns(name, resolve(folder), fileSystem),
  ].map((path) => join(folder, labelOf(path)));
}

/** Returns the drop-ins that an instance has and its template does not. */
export function instanceDropIns(owner: DropInOwner): readonly string[] {
  const { template, isTemplate } = owner.name;
  if (template === undefined || isTemplate) return [];
  const own = dropInsOf(owner);
  if (own.length === 0) return [];
  const shared = new Set(dropInsOf({ ...owner, name: parseUnitName(template) }));
  return own.filter((path) => !shared.has(path));
}

/** Returns the drop-ins of every instance of a template that has some of its own. */
export function dropInsOfInstances({ name, folder, isContainer }: DropInOwner): readonly string[] {
  if (!name.isTemplate) return [];
  const paths = readdirSync(folder).flatMap((entry) => {
    const owner = serviceNameOf(entry.slice(0, -".d".length));
    if (!entry.endsWith(".d") || !isValidUnitName(owner)) return [];
    const instance = parseUnitName(owner);
    if (instance.template !== name.name) return [];
    return instanceDropIns({ name: instance, folder, isContainer });
  });
  return [...new Set(paths)];
}

/**
 * Appends drop-ins to a unit file, each below a comment with its name, as `systemctl cat` prints them. The
 * cluster stores one text per unit, so a changed drop-in is a new version that can be rolled back.
 *
 * @throws DeployError `bad-unit` with the file and line of an error in a drop-in
 */
export function withDropIns(name: string, text: string, paths: readonly string[]): string {
  // An empty file masks the unit, whatever its drop-ins say.
  if (paths.length === 0 || text === "") return text;
  let merged = splitPins(text).source;
  for (const path of paths) {
    const dropIn = checkedText(name, path);
    // The empty line ends a last line that is continued with a backslash.
    merged += `${merged.endsWith("\n") ? "" : "\n"}\n${headingOf(path)}\n${dropIn}`;
    checkUnitSize(`${name} with its drop-ins`, Buffer.byteLength(merged));
  }
  return merged;
}

/** Whether a stored unit file was made with a drop-in of this name. */
export function isIncluded(content: string, path: string): boolean {
  return content.includes(`\n${headingOf(path)}\n`);
}

function headingOf(path: string): string {
  return `# ${labelOf(path).replaceAll(/\p{Cc}/gu, "?")}`;
}

function checkedText(name: string, path: string): string {
  const file = parseUnitFile(readUnmarkedText(path), { file: path });
  const start = file.nodes.find(({ kind }) => kind === "section")?.start ?? file.text.length;
  // Once appended, a setting before the first section would belong to the previous file's last one.
  const problems = checkDropIn(name, file).filter(
    ({ severity, span }) => severity === "error" || span.start.offset < start,
  );
  if (problems.length === 0) return file.text.slice(start);
  throw new DeployError("bad-unit", `cannot apply the drop-in ${path} to ${name}`, {
    details: problems.flatMap((problem) => formatDiagnostic(problem).split("\n")),
  });
}

/** `web.service.d/10-port.conf`: the same wherever the command runs, so that the unit's hash is too. */
function labelOf(path: string): string {
  return `${basename(dirname(path))}/${basename(path)}`;
}
