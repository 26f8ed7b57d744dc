import type { Warning } from "@flotilla/client";
import { requested } from "@flotilla/client/internal";
import { isDataPath } from "@flotilla/internal";
import { UPLOAD_DIRECTORY } from "@flotilla/internal/compose";
import { parseUnitFile, type UnitModel } from "@flotilla/units";
import { isFromCompose } from "../units/unit-models.js";

/** The directory into which a machine unpacks uploads, if its flotillad runs as root. */
export const UPLOADS_DIRECTORY: string = `/var/cache/${UPLOAD_DIRECTORY}`;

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
