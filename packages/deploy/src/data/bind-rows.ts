import type { PostRelocation } from "@flotilla/client";
import type { PlannedBind } from "./planned-bind.js";
import type { PathTerms } from "./terms.js";

/** Explains the treatments of local paths. A path that is mounted as under Docker gets no row. */
export function bindRows(
  binds: readonly PlannedBind[],
  isChanged: (bind: PlannedBind) => boolean,
  terms: PathTerms,
): string[][] {
  return binds
    .filter((bind) => !bind.isAsInDocker)
    .map((bind) => bindRow(bind, isChanged(bind), terms));
}

/** Explains the treatment of a local path: verb, object, explanation. */
function bindRow(bind: PlannedBind, isChanged: boolean, terms: PathTerms): string[] {
  const { action, shown, reason, volume, source, subpath, isNew, machine, linkedPath } = bind;
  if (bind.relocation !== undefined) return ["move", shown, relocationText(bind, bind.relocation)];
  if (action === "host") return ["mount", shown, `${source} of the machine (${reason})`];
  if (bind.mountedOn !== undefined) return ["keep", shown, `used in place on ${bind.mountedOn}`];
  if (action === "upload" && !bind.isShared) {
    const writes = bind.isWritable ? "; each container keeps its writes, on its machine" : "";
    return isChanged
      ? ["upload", shown, `${reason}; local edits need another ${terms.deploy}${writes}`]
      : ["keep", shown, `uploaded, unchanged${writes}`];
  }
  if (bind.isCopied) return ["copy", shown, `the source's data, to volume ${volume}`];
  const verbIfNew = bind.inPlace ? "mount" : action;
  const verb = isNew ? verbIfNew : "keep";
  const place = machine ?? "one machine";
  if (subpath !== undefined) {
    if (bind.inPlace) return [verb, shown, reason];
    const unread = isNew ? "" : "; local edits are not applied";
    return [verb, shown, `${reason}, in volume ${volume}${unread}`];
  }
  if (bind.isShared) {
    const text = `shared on ${place} in volume ${volume}`;
    return [verb, shown, isNew ? `${reason}; ${text}` : `unchanged; ${text}`];
  }
  if (linkedPath !== undefined) {
    if (bind.relinkedUnits) return [verb, shown, `${reason}, so ${linkedPath} is used instead`];
    const text = `${linkedPath} on ${place} is used in place`;
    return [verb, shown, isNew ? `${reason}; ${text}, and its services stay there` : text];
  }
  if (!isNew) {
    const copying = terms.copy === undefined ? "" : `; ${terms.copy} copies in and out`;
    const unread = `local edits are not applied${copying}`;
    return [verb, shown, `pinned on ${place} in volume ${volume}; ${unread}`];
  }
  const start = bind.hasContent ? ", which starts as a copy" : "";
  return [
    verb,
    shown,
    `${reason}; kept on ${place} in volume ${volume}${start}; writes do not reach the local path`,
  ];
}

function relocationText(
  { volume, machine, linkedPath }: PlannedBind,
  relocation: PostRelocation,
): string {
  const path = `${linkedPath} on ${machine}`;
  const pause = "its services stop meanwhile";
  if (relocation.to === "volume")
    return `${path} is copied to volume ${volume}, and no longer used; ${pause}`;
  if (relocation.prefer === "path")
    return `${path} replaces volume ${volume}, whose files are kept; ${pause}`;
  return `volume ${volume} moves to ${path}, whose files are kept beside it; ${pause}`;
}
