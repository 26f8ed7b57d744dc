import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { join, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import type { Client, LocalPaths, MachineInfo, UploadWrites } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import { bindMountsOf, type ConvertedService, writableUploadName } from "@flotilla/compose/convert";
import { CliError } from "../../../errors.js";
import { printable } from "../../../output/printable.js";
import type { PlannedBind } from "./bind-rows.js";

/** The facts that {@link refuseAbandonedWrites} needs. */
export interface SwitchFacts {
  readonly project: Project;
  readonly services: readonly ConvertedService[];
  readonly binds: readonly PlannedBind[];
  /** The paths that this machine mounts in place already. */
  readonly known: LocalPaths;
  readonly machines: readonly MachineInfo[];
}

/**
 * Refuses `x-flotilla.binds: in-place` for a path whose upload has files that a container has written, unless
 * the path has the same files.
 */
export async function refuseAbandonedWrites(api: Client, facts: SwitchFacts): Promise<void> {
  const switching = switchingUploads(facts);
  if (switching.size === 0) return;
  const uploads = [...switching.keys()];
  const details: string[] = [];
  for (const { id, name, capabilities } of facts.machines) {
    if (!capabilities?.includes("local-paths")) continue;
    for (const writes of await api.volumes.uploadWrites({ machine: id, uploads })) {
      const { service, bind } = switching.get(writes.upload)!;
      const [first, ...more] = await filesLackedBy(bind.source, writes);
      if (first === undefined) continue;
      const others = more.length > 0 ? ` and ${more.length} more` : "";
      const copy = `${writes.directory}/content`;
      details.push(
        `${service} has written ${first === "" ? bind.shown : `${bind.shown}/${first}`}${others} only to its upload on ${name}`,
        `  hint: run flotilla compose stop ${service}; then keep the changes with cp -aT ${copy} ${bind.source}, or discard them with rm -r ${writes.directory}`,
      );
    }
  }
  if (details.length === 0) return;
  throw new CliError("cannot switch to in-place: containers would lose their changes", {
    details: details.map(printable),
  });
}

/** Returns the mounts that this `up` switches, by the name of the upload that each may have had. */
function switchingUploads({ project, services, binds, known }: SwitchFacts) {
  const switches = ({ setting, source, mountedOn, isNew, linkedPath }: PlannedBind): boolean =>
    setting === "in-place" &&
    !known.mounts.some((one) => one.source === source) &&
    (mountedOn !== undefined || (isNew && linkedPath !== undefined));
  const switching = new Map<string, { readonly service: string; readonly bind: PlannedBind }>();
  for (const { service, source, target } of bindMountsOf(project)) {
    const bind = binds.find((one) => one.source === resolve(source) && switches(one));
    const { unit } = services.find((one) => one.service === service) ?? {};
    if (bind && unit) switching.set(writableUploadName(unit, target), { service, bind });
  }
  return switching;
}

async function filesLackedBy(source: string, { files }: UploadWrites): Promise<string[]> {
  const lacked: string[] = [];
  for (const { path, sha256 } of files) {
    const hash = createHash("sha256");
    const isRead = await pipeline(createReadStream(join(source, path)), hash).then(
      () => true,
      () => false,
    );
    if (!isRead || hash.digest("hex") !== sha256) lacked.push(path);
  }
  return lacked;
}
