/** Decides whether a folder is read with its tree or alone, and compiles it. */
import { type Diagnostic, parseBoolean } from "@flotilla/units";
import { DeployError } from "../../errors.js";
import { compile } from "./compile.js";
import { type Draft, fileDiagnostic, unquoted } from "./draft.js";
import { draftsOf, type Folder, SECTION } from "./folder.js";
import { findTree, singleDirectory } from "./tree/tree.js";
import type { WrittenPath } from "./tree/written-paths.js";

const NAMES_SHOWN_MAX = 5;

/** The facts of a cluster that decide how a folder is read. */
export interface LoadOptions {
  /** The folder is deployed, and none of its units has `Tree=yes`. Its tree must not change it unasked. */
  readonly isDeployedAlone?: boolean;
  /** The paths that the cluster's containers can write to. */
  readonly written?: readonly WrittenPath[];
}

/**
 * Reads the units, Quadlet files and drop-ins of a directory and of its tree together. It needs no cluster,
 * and returns the faults of the files as diagnostics. Relative paths become absolute ones of this computer.
 *
 * @throws DeployError `bad-unit` if a file is not text, or a limit is exceeded
 */
export function loadFolder(directory: string, options: LoadOptions = {}): Folder {
  const { isDeployedAlone = false, written } = options;
  const alone = compile(singleDirectory(directory, written), { isStrict: !isDeployedAlone });
  const { choice, errors } = readChoice(alone);
  if (choice === false || errors.length > 0) return withDiagnostics(alone, errors);

  const readWhole = (): Folder => compile(findTree(directory, written), { isStrict: true });
  if (isDeployedAlone && choice === undefined && alone.units.length > 0) {
    return withDiagnostics(alone, unreadTree(alone, readWhole));
  }

  // Only the units that the tree changes record it. The others keep the text that they have without it.
  const whole = readWhole();
  for (const draft of changedDrafts(alone, whole)) draft.add(SECTION, "Tree", "yes");
  return whole;
}

/** Reads `Tree=`, which any unit in the folder's own directory may have. */
function readChoice({ units }: Folder): { choice: boolean | undefined; errors: Diagnostic[] } {
  let choice: boolean | undefined;
  const errors: Diagnostic[] = [];
  for (const draft of units.flatMap(draftsOf)) {
    const line = draft.lines(SECTION, "Tree").at(-1);
    if (line === undefined) continue;
    const value = parseBoolean(unquoted(line.value));
    choice ??= value;
    if (value !== undefined && value === choice) continue;

    const cause = value === undefined ? "is neither yes nor no" : "contradicts another unit";
    const message = `Tree=${line.value} ${cause}.`;
    const hint = "Write Tree=yes or Tree=no, in one unit of the folder.";
    errors.push({ severity: "error", code: "bad-value", message, hint, ...draft.placeOf(line) });
  }
  return { choice, errors };
}

/** Returns the units that the tree adds, or gives another text or other variables. */
function changedDrafts(alone: Folder, whole: Folder): Draft[] {
  const versionOf = ({ draft, values }: Folder["variables"][number]): string =>
    JSON.stringify([draft.name.name, draft.text(), [...values]]);
  const unchanged = new Set(alone.variables.map(versionOf));
  return whole.variables.filter((one) => !unchanged.has(versionOf(one))).map(({ draft }) => draft);
}

/** Warns if a folder that is read alone would be another with its tree. */
function unreadTree(alone: Folder, readWhole: () => Folder): Diagnostic[] {
  let effect: string;
  try {
    const whole = readWhole();
    const changed = changedDrafts(alone, whole).map(({ name }) => name.name);
    if (changed.length === 0) return [];
    const files = whole.files.filter((file) => !alone.files.includes(file));
    effect = `add or change ${some(changed)}${files.length > 0 ? `, from ${some(files)}` : ""}`;
  } catch (error) {
    if (!DeployError.is(error)) throw error;
    effect = `fail: ${error.message}`;
  }

  const message = `The folder was deployed without the files above and below it, so they are not read. Reading them would ${effect}.`;
  const hint = `To read them, add Tree=yes to [X-Folder] in one unit, or Tree=no to end this warning. Then check the result with flotilla plan deploy ${alone.directory}`;
  return [fileDiagnostic("warning", alone.directory, { code: "unread-file", message, hint })];
}

function some(names: readonly string[]): string {
  const shown = names.slice(0, NAMES_SHOWN_MAX).join(", ");
  return names.length > NAMES_SHOWN_MAX
    ? `${shown} and ${names.length - NAMES_SHOWN_MAX} more`
    : shown;
}

function withDiagnostics(folder: Folder, added: readonly Diagnostic[]): Folder {
  return { ...folder, diagnostics: [...folder.diagnostics, ...added] };
}
