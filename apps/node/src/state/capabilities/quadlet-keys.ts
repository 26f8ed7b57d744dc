import { parseUnitFile } from "@flotilla/units";
import { mayHaveContainers } from "../units/unit-models.js";

const NEWER_LINES: readonly RegExp[] = [
  /^(?:Annotation|AutoUpdate|CgroupsMode|EnvironmentHost|ExposeHostPort|GlobalArgs|HttpProxy)=./,
  /^(?:IP|LogOpt|PodmanArgs|Reload\w+|Retry\w*|ServiceName|Timezone)=./,
  /^(?:Health(?:Log|Max|Startup)\w+|SecurityLabel(?:Nested|Type))=./,
  /^AddDevice=(?:.*\s)?["']?-/,
  /^GroupAdd=keep-groups$/,
  /^LogDriver=(?!"?(?:journald|passthrough)"?$)./,
  /^Mount=(?:.*,)?(?:U|chown|idmap|rw)\b/,
  /^UserNS="?(?:keep-id|auto:)/,
  /^Volume=.*:.*:(?:.*,)?(?:U|idmap|rslave)(?:,|$)/,
  /^(?!(?:Exec|Entrypoint|Environment|HealthCmd|Label)=).*\$[\w{]/,
];

const IMAGE_VOLUME = /^(?:ImageVolume=.|PodmanArgs=.*--image-volume\b)/;

/** Whether a container or pod gets the pin `quadlet-keys`. The pin is part of stored files, so the rule cannot change. */
export function needsQuadletKeys(content: string): boolean {
  return hasLine(content, NEWER_LINES);
}

/** Whether a container gets the pin `image-volume`, for a key that 0.7.0 refuses. */
export function needsImageVolumeKey(content: string): boolean {
  return hasLine(content, [IMAGE_VOLUME]);
}

function hasLine(content: string, patterns: readonly RegExp[]): boolean {
  if (!mayHaveContainers(content)) return false;
  return parseUnitFile(content).assignments.some(
    ({ section, key, value }) =>
      (section === "Container" || section === "Pod") &&
      patterns.some((pattern) => pattern.test(`${key}=${value}`)),
  );
}
