import { dirname, join, resolve } from "node:path";
import { contentOf, loadFolder } from "@flotilla/deploy/internal";
import { DeployError } from "@flotilla/deploy/internal/light";
import {
  dropInsOf,
  isContainerPath,
  readPodContainers,
  readUnitText,
} from "@flotilla/deploy/internal/units";
import { whyUnsupported } from "@flotilla/supervisor/internal";
import {
  checkUnit,
  type Diagnostic,
  isValidUnitName,
  parseUnitFile,
  parseUnitName,
  serviceNameOf,
  type UnitFile,
} from "@flotilla/units";
import { podContainerFiles, withPodContainers } from "@flotilla/units/internal";
import { labelOf } from "./check-sources.js";
import { refusedByCluster } from "./judge.js";
import type { Source } from "./sources.js";

/** The findings for a file alone that do not apply when its folder is read as a whole. */
const OF_SINGLE_FILES: ReadonlySet<string> = new Set(["unsupported-value", "unread-file"]);

/**
 * Adds the errors for which a cluster refuses files that systemd or Podman accepts. A file that
 * `paths` names is judged alone, and one that was found in a directory as a part of that folder.
 */
export function withRefusals(
  found: readonly Diagnostic[],
  sources: readonly Source[],
  paths: readonly string[],
): Diagnostic[] {
  const units = sources.filter(
    ({ name, text, dropInOf }) => !dropInOf && text !== "" && isValidUnitName(serviceNameOf(name)),
  );
  const quadlets = units.filter(({ name }) => isContainerPath(name));
  const single = quadlets.filter(({ path }) => paths.includes(path));
  const inFolders = quadlets.map(({ path }) => path).filter((path) => !paths.includes(path));
  const folders = [...new Set(inFolders.map((path) => dirname(path)))];

  const refusals = [
    ...single.flatMap((source) => orFailure(labelOf(source), () => checkSingle(source))),
    ...folders.flatMap((folder) => orFailure(folder, () => checkFolder(folder))),
    ...units.flatMap(checkSupport),
  ].filter(isError);

  // A line needs one error, and no warning that repeats it.
  const kept = found.filter(
    (one) => !(inFolders.includes(one.file) && OF_SINGLE_FILES.has(one.code)),
  );
  const refusedLines = new Set(kept.filter(isError).map(lineOf));
  const added = new Map(
    refusals.filter((one) => !refusedLines.has(lineOf(one))).map((one) => [lineOf(one), one]),
  );
  return [...kept.filter((one) => added.get(lineOf(one))?.code !== one.code), ...added.values()];
}

function checkSingle(source: Source): readonly Diagnostic[] {
  const { path, text } = source;
  const name = serviceNameOf(source.name);
  const file = parseUnitFile(text, { file: labelOf(source) });
  if (path === "-") return [...checkUnit(name, file), ...refusedByCluster(name, file)];

  const isContainer = path.endsWith(".container");
  const owner = { name: parseUnitName(name), folder: dirname(path), isContainer };
  const dropIns = dropInsOf(owner).map((one) => parseUnitFile(readUnitText(one), { file: one }));
  const own = [...checkUnit(name, file, { dropIns }), ...refusedByCluster(name, file)];
  if (isContainer || own.some(isError)) return own;
  return checkPod(name, path, withPodContainers(text, readPodContainers(path)), dropIns);
}

function checkFolder(directory: string): readonly Diagnostic[] {
  const { diagnostics, units } = loadFolder(directory);
  if (diagnostics.some(isError)) return diagnostics;
  return units
    .filter(({ own }) => own.quadletSection === "Pod")
    .flatMap((unit) => checkPod(unit.name.name, unit.own.path, contentOf(unit)));
}

/** Checks a pod together with its containers. */
function checkPod(
  name: string,
  path: string,
  content: string,
  dropIns: readonly UnitFile[] = [],
): readonly Diagnostic[] {
  const file = parseUnitFile(content, { file: path });
  const containers = podContainerFiles(file).map((container) => container.file);
  if (containers.length === 0) {
    const hint = "Put a .container file beside it that names it in Pod=.";
    return [errorIn(path, "bad-pod", "The pod has no containers.", hint)];
  }
  return checkUnit(name, file, { dropIns }).map((one) =>
    containers.includes(one.file) ? { ...one, file: join(dirname(path), one.file) } : one,
  );
}

function checkSupport(source: Source): Diagnostic[] {
  const reason = whyUnsupported(parseUnitName(serviceNameOf(source.name)), source.text);
  return reason === undefined ? [] : [errorIn(labelOf(source), "unsupported-key", reason)];
}

/** A file that cannot be read must not hide the findings of the others. */
function orFailure(path: string, check: () => readonly Diagnostic[]): readonly Diagnostic[] {
  try {
    return check();
  } catch (error) {
    if (!DeployError.is(error)) throw error;
    return [errorIn(path, "bad-unit", error.message, error.hint)];
  }
}

function errorIn(file: string, code: string, message: string, hint?: string): Diagnostic {
  const start = { line: 1, column: 1, offset: 0 };
  const span = { start, end: start };
  return { code, severity: "error", message, ...(hint && { hint }), file, span };
}

function isError({ severity }: Diagnostic): boolean {
  return severity === "error";
}

function lineOf({ file, span }: Diagnostic): string {
  return `${resolve(file)}:${span.start.line}`;
}
