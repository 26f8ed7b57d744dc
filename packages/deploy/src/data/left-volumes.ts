/** Finds the data that containers would no longer see, because a mount gets other files in place of its volume. */
import { lstat, readlink } from "node:fs/promises";
import { join, posix } from "node:path";
import type { Consequence } from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import type { LeftMount } from "@flotilla/compose/convert";
import { isWithin } from "@flotilla/internal";
import { isSharedUploadVolume } from "@flotilla/internal/compose";
import type { DeployContext } from "../context.js";
import type { ClusterPaths } from "./cluster-conversion.js";
import { isInEffect } from "./groups.js";
import {
  ALL_FILES,
  type ListedFile,
  mayBeSame,
  type Signature,
  sha256Of,
  signatureOf,
  signatureOfLink,
} from "./local-listing.js";
import type { PlannedBind } from "./planned-bind.js";
import { createdAt, listVolumeFiles } from "./volume-files.js";

/** Returns a consequence for each path that replaces a volume with writes which the path lacks. */
export async function findLeftVolumes(
  context: DeployContext,
  binds: readonly PlannedBind[],
  isChanging: (service: string) => boolean,
  cluster: ClusterPaths,
): Promise<Consequence[]> {
  const consequences: Consequence[] = [];
  for (const bind of binds) {
    // A relocation takes the volume's data along.
    const leaves = bind.services.some(isChanging) ? (bind.leaves ?? []) : [];
    const left = leaves.filter(({ volume }) => !(bind.relocation && volume === bind.volume));
    for (const [volume, mounts] of Map.groupBy(left, (mount) => mount.volume)) {
      if (volume === undefined) continue;
      const mount = mounts.find(({ readOnly }) => !readOnly) ?? mounts[0]!;
      const lacked = await findLackedWrite(context, bind, { ...mount, volume }, cluster);
      if (lacked === undefined) continue;

      const { shown } = bind;
      const message = `${mount.service} would get ${shown} in place of volume ${volume}, and no longer see ${lacked}`;
      consequences.push(
        consequence("abandoned-data", shown, message, hintFor(bind, volume, cluster)),
      );
    }
  }
  return consequences;
}

/** Names a file that containers have written to a volume, and that the local path lacks. */
async function findLackedWrite(
  context: DeployContext,
  { source }: PlannedBind,
  { volume, subpath = "", target, readOnly }: LeftMount & { readonly volume: string },
  { facts, records }: ClusterPaths,
): Promise<string | undefined> {
  const record = records.get(volume);
  const wasWritable = !readOnly || record?.mounts.some((mount) => !mount.readOnly);
  const copy = facts.volumes.find((known) => known.name === volume && isInEffect(known));
  if (!wasWritable || copy === undefined) return undefined;

  // Without a list, the files of a shared upload are those that are older than its volume.
  const recorded = new Map(record?.files);
  const isShared = isSharedUploadVolume(facts.project, volume);
  const isListed = record !== undefined && !recorded.has(ALL_FILES);
  const isWritten = (name: string, { signature, mtimeMs }: ListedFile): boolean =>
    isListed ? !mayBeSame(signature, recorded.get(name)) : !isShared || mtimeMs > createdAt(copy);

  let lacked: string | undefined;
  const { isComplete } = await listVolumeFiles(context, volume, async (name, file) => {
    if (!isWithin(`/${name}`, `/${subpath}`) || !isWritten(name, file)) return false;
    const inner = posix.relative(`/${subpath}`, `/${name}`);
    const local = await signatureAt(join(source, inner)).catch(() => undefined);
    // An empty file that is new is most likely the mount point of another one.
    const isMountPoint = file.signature.startsWith("0:") && !recorded.has(name);
    if (local !== file.signature && !isMountPoint) lacked = posix.join(target, inner);
    return lacked !== undefined;
  });
  if (lacked !== undefined) return `${lacked}, which only that volume has`;
  return isComplete ? undefined : "what was written to it";
}

async function signatureAt(path: string): Promise<Signature> {
  const stats = await lstat(path);
  if (stats.isSymbolicLink()) return signatureOfLink(await readlink(path));
  return signatureOf(stats.size, stats.isFile() ? await sha256Of(path) : "special");
}

function hintFor({ shown }: PlannedBind, volume: string, cluster: ClusterPaths): string {
  const { facts, records } = cluster;
  const extract = `run flotilla volume backup --live ${volume} data.tar, and extract the files that you need into ${shown}`;
  const before = records.get(volume)?.shown ?? shown;
  const isMounted = cluster.conversion.binds.some((bind) => bind.shown === before);
  if (isMounted || isSharedUploadVolume(facts.project, volume))
    return `to keep the data, ${extract}`;
  return `the volume follows its mount to ${shown} if ${before} is gone, and the service and target stay; or ${extract}`;
}
