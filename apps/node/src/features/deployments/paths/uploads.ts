/** Finds the uploads in a container's definition, and replaces them with mounts of volumes. The functions are pure. */
import {
  bindVolumePrefix,
  isSharedUploadVolume,
  withoutUploadVersion,
} from "@flotilla/internal/compose";
import { isUploadOf, labelOf } from "@flotilla/internal/node";
import {
  addSetting,
  type ConfigSetting,
  isReadOnlyMount,
  isUploadPath,
  type MountSetting,
  mapSettings,
  optionIn,
  type Setting,
  type SettingOption,
  settingsIn,
  sourceOf,
  type UnitDefinition,
  unescaped,
} from "@flotilla/units/internal";
import { isGeneratedFile } from "../../projects/index.js";

/** The mount of an uploaded path: a config file, an unpacked archive or a shared volume. */
export interface Upload {
  readonly target: string;
  readonly readOnly: boolean;
  /** The settings that exist only for it. */
  readonly settings: readonly Setting[];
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

/** Lists the uploads that a container mounts. */
export function uploadsIn(project: string, container: UnitDefinition): Upload[] {
  const files = settingsIn(container, "config").map((config) => configFileAt(config, project));
  const mounts = settingsIn(container, "mount").map(
    (mount) => archiveAt(mount, container) ?? sharedUploadAt(mount, project),
  );
  return [...mounts, ...files].filter((upload) => upload !== undefined);
}

/** Mounts volumes in place of some uploads. `container` is the file of the pod's container that has them. */
export function replaceUploads(
  definition: UnitDefinition,
  container: string | undefined,
  replacements: readonly Replacement[],
): UnitDefinition {
  const obsolete = new Set(replacements.flatMap(({ upload }) => upload.settings));
  let result = mapSettings(definition, (setting) => (obsolete.has(setting) ? [] : setting));
  for (const replacement of replacements) {
    result = addSetting(result, { section: "Container", container }, mountOf(replacement));
  }
  return result;
}

function configFileAt(config: ConfigSetting, project: string): Upload | undefined {
  const { name, options } = config;
  const target = unescaped(optionIn(options, "target") ?? "");
  if (!isGeneratedFile(project, name) || !target.startsWith("/")) return undefined;
  return { target, readOnly: true, settings: [config], isOf: storedAs(name) };
}

function archiveAt(mount: MountSetting, container: UnitDefinition): Upload | undefined {
  if (!isUploadPath(mount.source ?? "")) return undefined;

  // Commands unpack and release the directory. They get the archive's parts as credentials.
  const commands = settingsIn(container, "upload").filter(
    ({ directory }) => `${directory}/content` === mount.source,
  );
  const credentials = commands.flatMap(({ parts }) => parts);
  const parts = settingsIn(container, "config").filter(({ options }) =>
    credentials.includes(optionIn(options, "target") ?? ""),
  );
  const settings = [mount, ...commands, ...parts];
  return { ...placeOf(mount), settings, isOf: storedAs(parts[0]?.name ?? "") };
}

function sharedUploadAt(mount: MountSetting, project: string): Upload | undefined {
  const volume = sourceOf(mount);
  if (mount.kind !== "volume" || !isSharedUploadVolume(project, volume)) return undefined;

  // The volume is named after the outermost path that is mounted from it.
  const stem = withoutUploadVersion(volume);
  const subpath = optionIn(mount.options, "subpath");
  const inner = subpath === undefined ? "" : `/${unescaped(subpath)}`;
  const isOf = (shown: string): boolean => {
    const root = shown.slice(0, shown.length - inner.length).replace(/^\.(\/|$)/, "");
    return shown.endsWith(inner) && stem === bindVolumePrefix(project) + labelOf(root);
  };
  return { ...placeOf(mount), settings: [mount], isOf };
}

function placeOf(mount: MountSetting): Pick<Upload, "target" | "readOnly"> {
  return { target: unescaped(mount.destination), readOnly: isReadOnlyMount(mount) };
}

/** Returns the test for the path of a config file. An upload that has ended an override is stored as `PATH/upload`. */
function storedAs(config: string): Upload["isOf"] {
  return (shown) => isUploadOf(shown, config) || isUploadOf(`${shown}/upload`, config);
}

/** Returns a Mount=, which unlike Volume= takes any path. */
function mountOf({ upload, volume, subpath, readOnly }: Replacement): MountSetting {
  const escaped = (path: string): string => path.replaceAll("%", "%%");
  const options: SettingOption[] = [];
  if (readOnly) options.push({ name: "ro" });
  if (subpath) options.push({ name: "subpath", value: escaped(subpath) });
  options.push({ name: "volume-nocopy" });

  const destination = escaped(upload.target);
  return { type: "mount", key: "Mount", kind: "volume", source: volume, destination, options };
}
