/** Finds the files that containers have written to their copies of uploads, and that a deployment would take away. */
import { lstat } from "node:fs/promises";
import { join, posix } from "node:path";
import { ClientError, type Consequence, type UnitInfo, type UploadWrites } from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import { writableUploadName } from "@flotilla/compose/internal";
import { concurrently, shellWord } from "@flotilla/internal";
import { unitPrefix } from "@flotilla/internal/compose";
import type { DeployContext } from "../context.js";
import type { ClusterPaths } from "./cluster-conversion.js";
import type { DataFacts, DataUser } from "./groups.js";
import { sha256Of } from "./local-listing.js";
import type { PlannedBind } from "./planned-bind.js";
import { andMore } from "./terms.js";

/** A mount whose containers may have written to their copies of an upload. */
interface Upload {
  readonly service: string;
  /** Its unit or template. */
  readonly owner: string;
  readonly target: string;
  /** Undefined if the service is no longer defined. */
  readonly user: DataUser | undefined;
  /** The path that takes its place. */
  readonly bind: PlannedBind;
  /** The machine merges the path's new version into each copy. Otherwise the copies are left. */
  readonly isMerged: boolean;
}

/** One container's copy. */
interface Copy extends Upload, Omit<UploadWrites, "upload"> {
  readonly machine: ClusterPaths["facts"]["machines"][number];
}

/** The findings of {@link checkUploadWrites}. */
export interface UploadFindings {
  readonly consequences: readonly Consequence[];
  /** They name the writes that an override of 0.5.0 hides already. */
  readonly warnings: readonly string[];
}

/** Compares the writes of these services with the local paths. */
export async function checkUploadWrites(
  context: DeployContext,
  services: readonly DataUser[],
  binds: readonly PlannedBind[],
  isChanging: (service: string) => boolean,
  cluster: ClusterPaths,
): Promise<UploadFindings> {
  const uploads = affectedUploads(services, binds, isChanging, cluster);
  const consequences: Consequence[] = [];
  const warnings: string[] = [];
  for (const copy of await readCopies(context, uploads, cluster)) {
    const { service, bind, machine, directory } = copy;
    const isMerged = copy.isMerged && copy.unit !== undefined;
    const files = await filesAtRisk(copy, isMerged);
    const [first] = files;
    if (first === undefined) continue;

    const file = first === "" ? bind.shown : `${bind.shown.replace(/\/$/, "")}/${first}`;
    const fact = `${service} has written ${file}${andMore(files)} only to its upload on ${machine.name}`;
    if (bind.override?.machine === machine.id) {
      warnings.push(
        `${fact}; that is kept in ${directory}/content, and flotilla doctor shows what to do`,
      );
    } else if (isMerged) {
      const message = `${fact}, and the local edit would replace that`;
      const hint = hintToMerge(copy, first, file, cluster);
      consequences.push(consequence("overwritten-data", bind.shown, message, hint));
    } else {
      const message = `${fact}, and would no longer see that`;
      consequences.push(
        consequence("abandoned-data", bind.shown, message, hintToKeep(copy, cluster)),
      );
    }
  }
  return { consequences, warnings };
}

/** Returns the uploads that get a new version or are left, by their name on a machine. */
function affectedUploads(
  services: readonly DataUser[],
  binds: readonly PlannedBind[],
  isChanging: (service: string) => boolean,
  { facts }: ClusterPaths,
): Map<string, Upload> {
  const uploads = new Map<string, Upload>();
  for (const bind of binds) {
    function add(
      { service, target }: { service: string; target: string },
      isMerged: boolean,
    ): void {
      const user = services.find((candidate) => candidate.service === service);
      const owner = user?.unit ?? `${unitPrefix(facts.project)}${service}@.service`;
      uploads.set(writableUploadName(owner, target), {
        service,
        owner,
        target,
        user,
        bind,
        isMerged,
      });
    }

    const hadUpload = bind.earlier === "upload" || (bind.earlier === "override" && bind.isWritable);
    for (const mount of bind.mounts) {
      const user = services.find(({ service }) => service === mount.service);
      if (user === undefined || !(isChanging(user.service) || bind.override)) continue;
      const isRead = user.files.some(({ origin }) => origin === bind.shown);
      if (bind.treatment !== "upload" && hadUpload) add(mount, false);
      else if (bind.treatment === "upload" && isRead && !mount.readOnly) add(mount, true);
    }
    if (!bind.services.some(isChanging)) continue;
    for (const mount of bind.leaves ?? []) if (mount.volume === undefined) add(mount, false);
  }
  return uploads;
}

async function readCopies(
  { api }: DeployContext,
  uploads: ReadonlyMap<string, Upload>,
  { facts }: ClusterPaths,
): Promise<Copy[]> {
  const copies: Copy[] = [];
  await concurrently(facts.machines, async (machine) => {
    const asked = [...uploads].filter(([, upload]) => mayBeOn(machine.id, upload, facts));
    if (asked.length === 0) return;

    const request = { machine: machine.id, uploads: asked.map(([name]) => name) };
    const isNeeded = asked.some(([, upload]) => hasBeenDeployed(upload, facts));
    const found = await api.volumes.uploadWrites(request).catch(isNeeded ? ifLimited : () => []);
    for (const writes of found) copies.push({ ...uploads.get(writes.upload)!, ...writes, machine });
  });
  return copies;
}

/**
 * Tells whether a machine may have a copy that the deployment affects. A container uses only the copy on
 * its machine, but one without a machine, as after `down`, may have left its copy anywhere.
 */
function mayBeOn(machine: string, upload: Upload, facts: DataFacts): boolean {
  const { override } = upload.bind;
  if (override?.machine === machine) return true;
  const units = unitsOf(upload, facts);
  return units.length === 0 || units.some(({ target = machine }) => target === machine);
}

/** A first deployment looks only for the copies of a project that was removed. */
function hasBeenDeployed(upload: Upload, facts: DataFacts): boolean {
  const { earlier } = upload.bind;
  return earlier !== "new" || !upload.isMerged || unitsOf(upload, facts).length > 0;
}

function unitsOf({ owner }: Upload, { units }: DataFacts): UnitInfo[] {
  return units.filter(({ name }) => !name.includes("@.") && name.replace(/@.+\./, "@.") === owner);
}

/** A manager that still runs 0.7.0 refuses a limited credential. The writes then stay on their machine. */
function ifLimited(error: unknown): UploadWrites[] {
  if (ClientError.is(error) && error.status === 403) return [];
  throw error;
}

/** Lists the written files that the local path lacks. A merge keeps those that were not edited locally. */
async function filesAtRisk({ bind, files }: Copy, isMerged: boolean): Promise<string[]> {
  const atRisk: string[] = [];
  for (const { path, sha256, uploaded } of files) {
    const local = await contentAt(join(bind.source, path), path === "");
    if (local !== sha256 && !(isMerged && local === uploaded)) atRisk.push(path);
  }
  return atRisk;
}

/** Returns a file's SHA-256, `other` if something else is in its way, or undefined if nothing is. */
async function contentAt(path: string, isRoot: boolean): Promise<string | undefined> {
  try {
    return isRoot || (await lstat(path)).isFile() ? await sha256Of(path) : "other";
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ENOENT" ? undefined : "other";
  }
}

function hintToMerge(copy: Copy, inner: string, file: string, cluster: ClusterPaths): string {
  const fetch = howToFetch(copy, inner, `${file}.written`, cluster);
  return `to get the container's version, ${fetch}; put it in place of ${file}, or merge the two and accept this`;
}

function hintToKeep(copy: Copy, cluster: ClusterPaths): string {
  const { user, bind, directory, machine } = copy;
  if (machine.id === cluster.local?.id && user !== undefined) {
    const keep = `keep the changes with cp -aT ${directory}/content ${shellWord(bind.source)}`;
    return `run ${cluster.source.terms.stop(user)}; then ${keep}`;
  }
  const fetch = howToFetch(copy, "", `${bind.shown.replace(/\/$/, "")}.written`, cluster);
  return `to keep the files, ${fetch}, and put those that you need in ${bind.shown}`;
}

/** Says how to get a path of a container's upload. Only a container that runs can be copied from. */
function howToFetch(copy: Copy, inner: string, destination: string, cluster: ClusterPaths): string {
  const { service, target, unit, directory, machine } = copy;
  const { copyOut } = cluster.source.terms;
  const isRunning = cluster.facts.states.some(
    ({ name, active }) => name === unit && active === "active",
  );
  if (!isRunning || copyOut === undefined) {
    return `copy ${posix.join(directory, "content", inner)} from ${machine.name}`;
  }
  return `run ${copyOut(service, posix.join(target, inner), shellWord(destination))}`;
}
