import type { VolumeInfo } from "@flotilla/client";
import {
  bindVolumePrefix,
  composeKeyOf,
  isSharedUploadVolume,
  projectOfBindVolume,
  projectOfStoredFile,
  storedFilePrefix,
  withoutCheckout,
  withoutUploadVersion,
} from "@flotilla/internal/compose";

/** The labels under which Compose's converter stores variables, mount options and uploaded files. */
const GENERATED_LABEL = /^(?:env|post_start|pre_stop|volume|file|archive\d+)\./;
/** The label of an upload with a long path has lost its start, and ends in a hash. */
const SHORTENED_LABEL = /^.{35,}-[0-9a-f]{6}$/;
/** A generated volume's name within a sentence. One after a slash is part of a path. */
const BIND_VOLUME = /(?<![/\w.-])[\w-]+\.bind\.[\w.-]*\w/g;

/** A volume as its user has declared it. */
export interface VolumeName {
  readonly text: string;
  readonly type: "Named" | "Anonymous" | "Bind mount" | "Copy of a local path";
}

/** Names a volume. One that stands for a bind mount goes by its path, if the machine has that. */
export function volumeName(
  volume: Pick<VolumeInfo, "name"> &
    Partial<Pick<VolumeInfo, "anonymous" | "destination" | "path">>,
): VolumeName {
  const { name, anonymous, destination, path } = volume;
  if (anonymous) return { text: destination ?? name, type: "Anonymous" };
  const project = projectOfBindVolume(name);
  if (project === undefined) return { text: name, type: "Named" };
  if (path !== undefined) return { text: path, type: "Bind mount" };

  const stem = isSharedUploadVolume(project, name) ? withoutUploadVersion(name) : name;
  const label = withoutCheckout(stem).slice(bindVolumePrefix(project).length);
  return { text: `${label} of ${project}`, type: "Copy of a local path" };
}

/** Replaces the generated names of volumes in a message. */
export function withVolumeNames(message: string): string {
  return message.replaceAll(BIND_VOLUME, (name) => volumeName({ name }).text);
}

/** A secret or config file as its user has declared it. */
export interface SecretName {
  readonly text: string;
  readonly project?: string;
}

/** Names a secret or config file. Returns undefined for one that only Flotilla itself has asked for. */
export function secretName(stored: string): SecretName | undefined {
  const project = projectOfStoredFile(stored);
  if (project === undefined) return { text: stored };

  // A fingerprint follows the label. The project's key for fingerprints has none.
  const parts = stored.slice(storedFilePrefix(project).length).split(".");
  const label = parts.slice(0, -1).join(".");
  const isGenerated = label === "" || GENERATED_LABEL.test(label) || SHORTENED_LABEL.test(label);
  return isGenerated ? undefined : { text: label, project };
}

/** Names a setting that has changed as a Compose file does: `Environment WORKERS` is `environment.WORKERS`. */
export function settingName(key: string): string {
  const [, map, entry] = /^(Environment|Label|Annotation) (.*)/s.exec(key) ?? [];
  if (map !== undefined) return `${composeKeyOf(map)}.${entry}`;
  // A key outside [Container] has its section before it.
  const unitKey = key.replace(/^[\w-]+\.(?=\w+$)/, "");
  const composeKey = composeKeyOf(unitKey);
  return composeKey === unitKey ? key : composeKey;
}
