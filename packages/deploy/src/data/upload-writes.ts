import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { type Client, ClientError, type MachineInfo, type UploadWrites } from "@flotilla/client";
import { writableUploadName } from "@flotilla/compose/convert";
import { printable } from "@flotilla/internal";
import { DeployError } from "../errors.js";
import type { DataUser } from "./groups.js";
import type { PlannedBind } from "./planned-bind.js";
import type { PathTerms } from "./terms.js";

/** A mount whose container may have written to a copy of an upload. */
interface FormerUpload {
  readonly user: DataUser;
  readonly bind: PlannedBind;
}

/**
 * Looks for files that containers have written to an upload, and that the local path lacks. Throws if this
 * `up` would take such an upload away. Returns warnings for those that an override of 0.5.0 hides.
 */
export async function checkUploadWrites(
  api: Client,
  machines: readonly MachineInfo[],
  services: readonly DataUser[],
  binds: readonly PlannedBind[],
  terms: PathTerms,
): Promise<string[]> {
  const former = formerUploads(services, binds);
  if (former.size === 0) return [];

  const warnings: string[] = [];
  const refusals: string[] = [];
  for (const machine of machines) {
    const request = { machine: machine.id, uploads: [...former.keys()] };
    const found = await api.volumes.uploadWrites(request).catch(ifLimited);
    for (const writes of found) {
      const { user, bind } = former.get(writes.upload)!;
      const [first, ...more] = await filesLackedBy(bind.source, writes);
      if (first === undefined) continue;

      const file = first === "" ? bind.shown : `${bind.shown}/${first}`;
      const others = more.length > 0 ? ` and ${more.length} more` : "";
      const fact = `${user.service} has written ${file}${others} only to its upload on ${machine.name}`;
      const copy = `${writes.directory}/content`;
      if (bind.override?.machine === machine.id) {
        warnings.push(`${fact}; that is kept in ${copy}, and flotilla doctor shows what to do`);
        continue;
      }
      const keep = `keep the changes with cp -aT ${copy} ${bind.source}`;
      const discard = `discard them with rm -r ${writes.directory}`;
      refusals.push(fact, `  hint: run ${terms.stop(user)}; then ${keep}, or ${discard}`);
    }
  }
  if (refusals.length === 0) return warnings;
  throw new DeployError(
    "data-conflict",
    "cannot stop uploading a path: containers would lose their changes",
    {
      details: refusals.map(printable),
    },
  );
}

/** Returns the mounts that have had an upload and get something else, by the name of that upload. */
function formerUploads(
  services: readonly DataUser[],
  binds: readonly PlannedBind[],
): Map<string, FormerUpload> {
  const former = new Map<string, FormerUpload>();
  for (const bind of binds) {
    const hadUpload = bind.earlier === "upload" || (bind.earlier === "override" && bind.isWritable);
    if (!hadUpload || bind.treatment === "upload") continue;
    for (const { service, target } of bind.mounts) {
      const user = services.find((candidate) => candidate.service === service);
      if (user !== undefined) former.set(writableUploadName(user.unit, target), { user, bind });
    }
  }
  return former;
}

/** Treats the refusal that a limited credential gets as an empty list. The writes stay on their machine. */
function ifLimited(error: unknown): UploadWrites[] {
  if (ClientError.is(error) && error.status === 403) return [];
  throw error;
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
