// The names that are generated for a Compose project's objects. No other module spells them.

/** The directory in a machine's cache into which uploads are unpacked. */
export const UPLOAD_DIRECTORY = "flotilla-compose";

/** The shell script that makes the missing source of a bind mount, `$0`, a directory. */
export const CREATE_DIRECTORY = 'test -e "$0" || mkdir -p "$0"';

/** The label of a job that `compose run` starts only if it has the Compose file. */
export const NEEDS_FILES_LABEL = "flotilla.run-needs-files";

/** Ends the name of a volume that holds one version of an upload. */
const UPLOAD_VERSION = /\.v[0-9a-f]{16}$/;

/** Ends the name of a volume that links to a local path in another checkout than the first. */
const CHECKOUT = /\.at[0-9a-f]{12}$/;

/** Tells whether the source of a bind mount is an upload that is unpacked for its container. */
export function isUploadSource(path: string): boolean {
  return path.includes(`/${UPLOAD_DIRECTORY}/`);
}

/** Returns the start of the names of a project's units. Other projects' units may start alike. */
export function unitPrefix(project: string): string {
  return `${project}-`;
}

/** Shortens a unit's name for display among the others of its project. */
export function withoutUnitPrefix(project: string, name: string): string {
  const prefix = unitPrefix(project);
  return name.startsWith(prefix) ? name.slice(prefix.length) : name;
}

/**
 * Returns the service that a unit's name refers to. It is for references to units that need not
 * exist, such as dependencies. An existing unit has its service as a field.
 */
export function serviceOfUnitName(project: string, unit: string): string {
  return withoutUnitPrefix(project, unit).replace(/(@.*)?\.service$/, "");
}

/** Returns the service that a folder's unit is in its project, such as `web`, `web@1` or `dump.timer`. */
export function serviceOfFolderUnit(unit: string): string {
  return unit.replace(/\.service$/, "");
}

/** Tells whether a unit is the timer of a scheduled service. A folder's timer is a service itself. */
export function isSchedule(unit: string, service: string | undefined): boolean {
  return unit.endsWith(".timer") && unit !== service;
}

/** Returns the start of the names of a project's secrets and config files. */
export function storedFilePrefix(project: string): string {
  return `compose.${project}.`;
}

/** Returns the project for which a secret or config file was generated. Projects have no dots. */
export function projectOfStoredFile(name: string): string | undefined {
  return /^compose\.([^.]+)\./.exec(name)?.[1];
}

/** Returns the start of the names of the volumes that hold a project's local paths. */
export function bindVolumePrefix(project: string): string {
  return `${project}.bind.`;
}

/** Returns the project whose local path a volume holds, or undefined for any other volume. */
export function projectOfBindVolume(volume: string): string | undefined {
  return /^([^.]+)\.bind\./.exec(volume)?.[1];
}

/** Matches the volumes of local paths within a sentence, but not one in a path or with the ID of a copy. */
export const BIND_VOLUMES_IN_TEXT: RegExp = /(?<![/\w.-])[\w-]+\.bind\.[\w.-]*\w(?![\w.-]*@)/g;

/** Names the config file that records which local files the volume of a path has got. */
export function copyRecordOf(volume: string): string {
  return `compose.${volume}`;
}

/** Returns the volume that a config file is the record of, or undefined for any other file. */
export function volumeOfCopyRecord(name: string): string | undefined {
  return /^compose\.([^.]+\.bind\..*)$/.exec(name)?.[1];
}

/** Tells whether a volume holds one version of an upload that a project's services share. */
export function isSharedUploadVolume(project: string, volume: string): boolean {
  return projectOfBindVolume(volume) === project && UPLOAD_VERSION.test(volume);
}

/** Returns the part of a shared upload's name that all of its versions have in common. */
export function withoutUploadVersion(volume: string): string {
  return volume.replace(UPLOAD_VERSION, "");
}

/** Names a local path's volume for one checkout. `digest` is a hexadecimal hash of its place there. */
export function withCheckout(volume: string, digest: string): string {
  return `${withoutCheckout(volume)}.at${digest.slice(0, 12)}`;
}

/** Returns the part of a local path's volume name that all checkouts have in common. */
export function withoutCheckout(volume: string): string {
  return volume.replace(CHECKOUT, "");
}

/**
 * Returns the part of a volume's generated name after the project, including the separator. It is the
 * same in a copy of the project. Returns undefined for a volume with a name of its own.
 */
export function volumeSuffix(project: string, volume: string): string | undefined {
  const isGenerated = volume.startsWith(`${project}_`) || projectOfBindVolume(volume) === project;
  return isGenerated ? volume.slice(project.length) : undefined;
}

/** Names the image of a service that has only `build`. No registry is asked for a name under localhost/. */
export function generatedImageName(project: string, service: string): string {
  const name = `${project}-${service}`.toLowerCase().replace(/[._-]{2,}/g, "-");
  return `localhost/${name.replace(/[._-]$/, "")}`;
}
