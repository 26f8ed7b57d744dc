/** Finds the local edits that containers do not get, because they see a volume in place of the path. */
import { posix } from "node:path";
import type { Consequence, VolumeInfo } from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import { isWithin, shellWord } from "@flotilla/internal";
import type { DeployContext } from "../context.js";
import type { ClusterPaths } from "./cluster-conversion.js";
import { type CopiedPath, deletedFiles, nameInVolume } from "./copied-paths.js";
import { isInEffect } from "./groups.js";
import { ALL_FILES, mayBeSame } from "./local-listing.js";
import type { PlannedBind } from "./planned-bind.js";
import { andMore, type PathTerms } from "./terms.js";
import { createdAt, listVolumeFiles, type VolumeFiles } from "./volume-files.js";

/**
 * Returns a consequence for each path whose local files have changed, unless its volume has the same changes.
 * No edit is applied: the local path may hold another computer's data, such as a developer's database.
 */
export async function findUnappliedEdits(
  context: DeployContext,
  copied: readonly CopiedPath[],
  { facts, source }: ClusterPaths,
): Promise<Consequence[]> {
  const consequences: Consequence[] = [];
  for (const path of copied) {
    const volume = facts.volumes.find((copy) => copy.name === path.volume && isInEffect(copy));
    const isFilledNow = path.binds.some(({ isNew, isCopied }) => isNew || isCopied);
    if (volume === undefined || isFilledNow || path.binds[0].isShared) continue;

    const unapplied = await unappliedFiles(context, path, volume);
    for (const bind of path.binds) {
      const root = `/${nameInVolume(bind)}`;
      const own = unapplied.filter((name) => isWithin(`/${name}`, root));
      const files = own.map((name) => posix.relative(root, `/${name}`));
      if (files.length > 0) consequences.push(describe(bind, files, source.terms));
    }
  }
  return consequences;
}

async function unappliedFiles(
  context: DeployContext,
  path: CopiedPath,
  volume: VolumeInfo,
): Promise<string[]> {
  const { files, record } = path;
  const recorded = new Map(record?.files);
  const changed = [...files].filter(([name, { signature, mtimeMs }]) =>
    record ? !mayBeSame(signature, recorded.get(name)) : mtimeMs > createdAt(volume),
  );
  const edited = [...changed.map(([name]) => name), ...deletedFiles(path)].sort();
  if (edited.length === 0) return [];

  const unseen = new Set(edited);
  const inVolume = await listVolumeFiles(context, volume.name, (name) => {
    unseen.delete(name);
    return unseen.size === 0;
  });
  return edited.filter((name) => {
    const there = inVolume.files.get(name);
    const isKnown = there !== undefined || inVolume.isComplete;
    if (isKnown && mayBeSame(there?.signature, files.get(name)?.signature)) return false;
    return record !== undefined || isUntouched(name, inVolume, volume);
  });
}

/** Without a record, a new checkout looks like an edit. Only a file that no container has written proves one. */
function isUntouched(
  name: string,
  { files, isComplete }: VolumeFiles,
  volume: VolumeInfo,
): boolean {
  const there = files.get(name);
  return there === undefined ? isComplete : there.mtimeMs <= createdAt(volume);
}

function describe(bind: PlannedBind, files: readonly string[], terms: PathTerms): Consequence {
  const { shown, volume, inPlace, machine, linkedPath } = bind;
  const first = files[0]!.replace(ALL_FILES, "");
  const file = first === "" ? shown : `${shown.replace(/\/$/, "")}/${first}`;
  const seen = inPlace ? `${linkedPath} on ${machine}` : `volume ${volume}`;
  const message = `the edit of ${file}${andMore(files)} would not apply: containers see ${seen} in place of ${shown}`;

  const always = `to send ${shown} with every ${terms.deploy}, set ${terms.setting(shown, "upload")}`;
  const writer = bind.mounts.find(({ readOnly }) => !readOnly);
  if (inPlace)
    return consequence("unapplied-edit", shown, message, `edit it there too; or ${always}`);
  if (writer === undefined || first === "")
    return consequence("unapplied-edit", shown, message, always);

  const copy = terms.copyIn(writer.service, shellWord(file), posix.join(writer.target, first));
  const hint = `make the same change in the container, as with ${copy}, and restart it; or ${always}`;
  return consequence("unapplied-edit", shown, message, hint);
}
