import type { Warning } from "@flotilla/client";
import { requested } from "@flotilla/client/internal";
import { UPLOAD_DIRECTORY } from "@flotilla/internal/compose";
import { parseUnitFile, type UnitModel } from "@flotilla/units";
import { isFromCompose } from "../units/unit-models.js";

/** The directory into which a machine unpacks uploads, if its flotillad runs as root. */
export const UPLOADS_DIRECTORY: string = `/var/cache/${UPLOAD_DIRECTORY}`;

/**
 * Paths below these hold no lasting data, and /etc is mounted for its configuration. Compose
 * unpacks its uploads into the cache directory, %C, before each start.
 */
const NOT_DATA = /^(?:\/(?:dev|etc|proc|run|sys|tmp|var\/run|var\/tmp)|%[tTCEV])(?:\/|$)/;

/** Containers share sockets and scratch files in volumes at these paths. */
const TEMPORARY = /^(?:\/var)?\/(?:run|tmp)(?:\/|$)/;

/** Tells whether a path of the host may hold lasting data. */
export function isDataPath(path: string): boolean {
  return !NOT_DATA.test(path);
}

/** Tells whether a container's path holds only sockets and scratch files. */
export function isTemporaryPath(path: string): boolean {
  return TEMPORARY.test(path);
}

/** Describes the directories of the host that a unit keeps data in. Flotilla never copies them. */
export function hostDataOf(model: UnitModel, content: string): string[] {
  const given = content.includes("StateDirectory")
    ? parseUnitFile(content).values("Service", "StateDirectory")
    : [];
  const state = given.slice(given.lastIndexOf("") + 1).map((value) => `StateDirectory=${value}`);
  const binds = ((model.pod ?? model.container)?.binds ?? [])
    .filter(({ source, readOnly }) => !readOnly && isDataPath(source))
    .map(({ source }) => source);
  return [...state, ...binds];
}

/** States what the failover of a unit's standby volumes can lose. Compose's plan has its own line. */
export function standbyWarnings({ name, flotilla }: UnitModel, content: string): Warning[] {
  return (flotilla.volumePolicies ?? []).flatMap(({ volume, standby }) =>
    standby === undefined || isFromCompose(content)
      ? []
      : requested(
          `${name.name}: note: a failover of volume ${volume} can lose up to ${standby.maxLossMs / 1_000} s of writes`,
        ),
  );
}
