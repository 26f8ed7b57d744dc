/** Finds the uploads in a container's unit file, and replaces them with mounts of volumes. The functions are pure. */
import {
  bindVolumePrefix,
  isSharedUploadVolume,
  withoutUploadVersion,
} from "@flotilla/internal/compose";
import { isUploadOf, labelOf } from "@flotilla/internal/node";
import {
  type AssignmentNode,
  addAssignment,
  loadUnit,
  parseUnitFile,
  quoteWord,
  type UnitModel,
} from "@flotilla/units";
import { readUploadCommand } from "@flotilla/units/internal";
import { isGeneratedFile } from "../../projects/index.js";

/** The mount of an uploaded path: a config file, an unpacked archive or a shared volume. */
export interface Upload {
  readonly target: string;
  readonly readOnly: boolean;
  /** The config files that have its content. A shared upload has none. */
  readonly configs: readonly string[];
  /** The lines that exist only for it. */
  readonly lines: readonly AssignmentNode[];
  /** Tells whether it is an upload of this path, as the Compose file has it. */
  isOf(shown: string): boolean;
}

/** The volume that takes the place of an upload. */
export interface Replacement {
  readonly upload: Upload;
  readonly volume: string;
  readonly subpath: string | undefined;
  readonly readOnly: boolean;
}

/** Finds the directory into which an archive is unpacked, in the line that mounts it. */
const ARCHIVE_MOUNT = /^(?:source=)?(%C[^:,]*)\/content[:,]/;

/** Lists the uploads that a container's file mounts. */
export function uploadsIn(project: string, text: string): Upload[] {
  const lines = parseUnitFile(text).nodes.filter((node) => node.kind === "assignment");
  return lines.flatMap((line) => {
    if (line.key === "Config") return configFileAt(line, project) ?? [];
    if (line.key !== "Volume" && line.key !== "Mount") return [];
    return archiveAt(line, lines) ?? sharedUploadAt(line, project) ?? [];
  });
}

/** Returns a container's file with volumes in place of some of its uploads. */
export function replaceUploads(text: string, replacements: readonly Replacement[]): string {
  const obsolete = replacements.flatMap(({ upload }) => upload.lines);
  let rest = text;
  // Going backwards keeps the offsets of the remaining lines valid.
  for (const { start, end } of obsolete.sort((a, b) => b.start - a.start)) {
    rest = rest.slice(0, start) + rest.slice(end);
  }

  let file = parseUnitFile(rest);
  for (const replacement of replacements) {
    file = addAssignment(file, "Container", "Mount", mountValue(replacement));
  }
  return file.text;
}

function configFileAt(line: AssignmentNode, project: string): Upload | undefined {
  const { name = "", options = {} } = modelOfLine(line)?.flotilla.configs?.[0] ?? {};
  const target = String(options["target"]);
  if (!isGeneratedFile(project, name) || !target.startsWith("/")) return undefined;
  return { target, readOnly: true, configs: [name], lines: [line], isOf: storedAs(name) };
}

function archiveAt(line: AssignmentNode, all: readonly AssignmentNode[]): Upload | undefined {
  const directory = ARCHIVE_MOUNT.exec(line.value)?.[1];
  const bind = directory && modelOfLine(line)?.container?.binds[0];
  if (!bind) return undefined;

  // Commands unpack and release the directory. They get the archive's parts as credentials.
  const commands = all.filter(
    ({ section, value }) => section === "Service" && value.split(" ").includes(directory),
  );
  const credentials = commands.flatMap(({ value }) => readUploadCommand(value) ?? []);
  const parts = all.filter(
    ({ key, value }) => key === "Config" && credentials.some((name) => value.endsWith(`=${name}`)),
  );
  const configs = parts.map(({ value }) => value.slice(0, value.indexOf(",")));
  return {
    target: bind.destination,
    readOnly: bind.readOnly,
    configs,
    lines: [line, ...commands, ...parts],
    isOf: storedAs(configs[0] ?? ""),
  };
}

function sharedUploadAt(line: AssignmentNode, project: string): Upload | undefined {
  const mount = modelOfLine(line)?.container?.volumes[0];
  if (mount?.name === undefined || !isSharedUploadVolume(project, mount.name)) return undefined;

  // The volume is named after the outermost path that is mounted from it.
  const stem = withoutUploadVersion(mount.name);
  const inner = mount.subpath === undefined ? "" : `/${mount.subpath}`;
  const isOf = (shown: string): boolean => {
    const root = shown.slice(0, shown.length - inner.length).replace(/^\.(\/|$)/, "");
    return shown.endsWith(inner) && stem === bindVolumePrefix(project) + labelOf(root);
  };
  return { target: mount.destination, readOnly: mount.readOnly, configs: [], lines: [line], isOf };
}

/** Returns the test for the path of a config file. An upload that has ended an override is stored as `PATH/upload`. */
function storedAs(config: string): Upload["isOf"] {
  return (shown) => isUploadOf(shown, config) || isUploadOf(`${shown}/upload`, config);
}

/** Loads a unit that has only this line. */
function modelOfLine({ section, key, value }: AssignmentNode): UnitModel | undefined {
  const text = `[Container]\nImage=none\n[${section}]\n${key}=${value}\n`;
  return loadUnit("line.service", parseUnitFile(text)).unit;
}

/** Returns the value of Mount=, which unlike Volume= takes any path. */
function mountValue({ upload, volume, subpath, readOnly }: Replacement): string {
  const fields = ["type=volume", `source=${volume}`, `destination=${upload.target}`];
  if (readOnly) fields.push("ro");
  if (subpath) fields.push(`subpath=${subpath}`);
  fields.push("volume-nocopy");

  const csv = fields.map((text) => (/[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text));
  const word = quoteWord(csv.join(","));
  if (!word.includes("$")) return word;

  // The key refuses anything that looks like a variable.
  const quoted = word.startsWith('"') ? word : `"${word}"`;
  return quoted.replaceAll("$", "\\x24");
}
