import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { BackupRepository, PutBackupSettings } from "@flotilla/client";
import { harmless, requested } from "@flotilla/client/internal";
import type { RequestOp } from "@flotilla/kv";
import * as v from "valibot";
import { refuseUnaccepted } from "../../../api/acceptance.js";
import type { Report } from "../../../api/job-stream.js";
import { backgroundTask } from "../../../background-task.js";
import { NodeError } from "../../../errors.js";
import { toJobError } from "../../../job-error.js";
import { isExposed } from "../../../state/membership/distant.js";
import { nameOfMachine } from "../../../state/membership/roster.js";
import { encodeRecord } from "../../../state/records.js";
import { readOrRefuse } from "../../../state/view/unreadable.js";
import { deleteOp, noneUnder, putOp } from "../../../state/writes/registry.js";
import { valueKey } from "../../secrets/index.js";
import { deriveKey } from "../cluster-state.js";
import { type BackupContext, errorText, type Job } from "../context.js";
import {
  CREDENTIALS,
  credentialsId,
  openRestic,
  readAccess,
  workDirectory,
} from "../credentials.js";
import { changedExclusions, excludedNames } from "../exclusions.js";
import { acceptedByName, accessConsequences, exposedItems } from "../exposed-machines.js";
import { CLUSTER, listItems } from "../items.js";
import { isOnMachine } from "../location.js";
import { repositoryId, requireCapable } from "../machine/tasks.js";
import { SETTINGS } from "../records.js";
import { changedRepository } from "../repository-change.js";
import { ResticError, redact } from "../restic/errors.js";
import { type Access, Restic } from "../restic/restic.js";
import { DEFAULT_KEEP } from "../retention.js";
import { resultOf } from "../schedule.js";
import { refuseInTrial, type Settings, settingsOf } from "../settings.js";
import type { ItemSizes } from "../status.js";
import type { Director } from "./director.js";
import { noteRestore } from "./note-restore.js";
import type { Operation } from "./operations.js";
import { measureNewItems, reportIdleExclusions } from "./preview.js";
import { recordItems } from "./record-items.js";
import { restorable } from "./restore.js";
import { shorterRetention } from "./shorter-retention.js";

const Keys = v.array(v.object({ id: v.string(), current: v.boolean() }));

const DEFAULTS = { schedule: "daily", verifySchedule: "monthly", keep: DEFAULT_KEEP };

const newId = (): string => randomBytes(8).toString("hex");

/**
 * Prepares a repository, tries it from the machines, and only then changes the settings. Resolves to the
 * sizes of the items that the next backup saves for the first time.
 */
export async function configure(
  director: Director,
  request: PutBackupSettings,
  report: Report,
): Promise<ItemSizes> {
  const { view, keys, operations, secrets, store, log } = director;
  refuseInTrial(view);
  await noteRestore(director);
  const exposed = exposedItems(director, changedExclusions(excludedNames(view), request));
  const others = listItems(director).filter(
    ({ machine, method }) => method !== "none" && !isExposed(view, machine),
  );
  const holders = [...others, ...exposed].map(({ machine }) => machine);
  const machines = [...new Set([...holders, ...view.records.secretManager.keys()])];
  const credentials = newId();
  const intent = { type: "configure", credentials, machines, results: [] };
  return await operations.run(intent, report, async (operation) => {
    // The operation's record keeps other requests from changing the settings until it commits.
    const stored = readOrRefuse(view, "backupSettings", SETTINGS)?.value;
    const base = stored ?? DEFAULTS;
    const { schedule = base.schedule, verifySchedule = base.verifySchedule } = request;
    const { keep = base.keep } = request;
    const exclude = changedExclusions(stored?.exclude ?? [], request);
    const known = stored && (await storedRepository(director, stored, request, operation));
    const repository = changedRepository(known, request.repository);

    const { id, owner, machine } = await prepare(director, repository, operation);
    const kept = stored?.repositoryId === id ? stored : undefined;
    const expiring = kept
      ? await shorterRetention(director, owner, { before: kept, keep }, operation)
      : [];
    const untrusted = exposed.filter((item) => !kept?.trusted?.includes(item.machine));
    refuseUnaccepted([...expiring, ...accessConsequences(untrusted)], request);
    const trusted = new Set([
      ...(kept?.trusted ?? []),
      ...untrusted.map((item) => item.machine),
      ...acceptedByName(view, request),
    ]);
    try {
      for (const [holder, access] of [
        ["owner", owner],
        ["machine", machine],
      ] as const) {
        const key = valueKey(keys, credentialsId(credentials, holder));
        const value = await secrets.sealer.seal(key, Buffer.from(JSON.stringify(access)));
        await store.put(key, value);
      }
      for (const one of machines) await probe(director, one, id, operation);
      const remoteOn = await locate(director, repository.location, machines, operation);
      const before = settingsOf(view);
      const isSame = before?.repositoryId === id;
      const settings: Settings = {
        ...(isSame ? before : { lineage: newId(), since: Date.now() }),
        repository: redact(repository.location),
        repositoryId: id,
        credentials,
        schedule,
        verifySchedule,
        keep,
        exclude,
        remoteOn,
        ...(trusted.size > 0 && { trusted: [...trusted] }),
      };
      for (const one of new Set(holders.length > 0 ? holders : machines)) {
        if (!isOnMachine(view, settings, one)) continue;
        const name = nameOfMachine(view, one);
        const text = `the backups are stored on ${name} itself, so they would be lost with that machine`;
        await operation.report({ type: "warning", text: requested(text) });
      }
      await operation.commit([
        putOp(keys.of("backupSettings", SETTINGS), encodeRecord("backupSettings", settings)),
        ...(isSame ? [] : [deleteAll(keys.of("backupResult", ""))]),
      ]);
      await backgroundTask(log, "record the items to back up").watch(
        recordItems(director, Date.now()),
      );
      if (!isSame) {
        await backgroundTask(log, "read the earlier backups").watch(
          recordEarlier(director, operation),
        );
      }
      if (request.exclude) await reportIdleExclusions(director, exclude, operation);
      return await measureNewItems(director, operation);
    } finally {
      const deletion = deleteUnusedCredentials(director, operation);
      await backgroundTask(log, "delete unused backup credentials").watch(deletion);
    }
  });
}

/** Reads the stored credentials. If they are lost, as with the cluster key, a complete request replaces them. */
async function storedRepository(
  director: Director,
  { credentials }: Settings,
  { repository }: PutBackupSettings,
  { signal }: Job,
): Promise<BackupRepository | undefined> {
  try {
    return await readAccess(director, credentials, "owner", signal);
  } catch (cause) {
    if (!NodeError.is(cause) || cause.code === "store-unavailable") throw cause;
    if (repository?.location !== undefined && repository.password !== undefined) return undefined;
    throw new NodeError("failed", `cannot read the repository's credentials: ${cause.message}`, {
      hint: "give them again with flotilla backup configure REPOSITORY --password-file FILE",
      cause,
    });
  }
}

/** Creates the repository and the machines' key, unless they exist. */
async function prepare(
  { directory }: BackupContext,
  repository: BackupRepository,
  { signal, report }: Job,
): Promise<{ readonly id: string; readonly owner: Access; readonly machine: Access }> {
  const work = workDirectory(directory.path);
  const keyOf = async (restic: Restic): Promise<string> =>
    v.parse(Keys, await restic.query(["key", "list"], signal)).find(({ current }) => current)?.id ??
    "";
  const unless = (problem: string) => (error: unknown) => {
    if (!(error instanceof ResticError) || error.problem !== problem) throw error;
  };
  await using owner = await Restic.open(repository, work);
  let id = await repositoryId(owner, signal).catch(unless("missing"));
  if (id === undefined) {
    await owner.run(["init"], { signal });
    await report({ type: "status", text: `created repository ${redact(repository.location)}` });
    id = await repositoryId(owner, signal);
  }
  // It is derived, so that configuring again adds no further key.
  const password = (await deriveKey(repository.password, `flotilla machines ${id}`)).toString(
    "hex",
  );
  await using machine = await Restic.open({ ...repository, password }, work);
  let keyHint = await keyOf(machine).catch(unless("password"));
  if (keyHint === undefined) {
    const file = join(owner.scratch, "password");
    await writeFile(file, password, { mode: 0o600 });
    const names = ["--user", "flotilla", "--host", "machines"];
    await owner.run(["key", "add", ...names, "--new-password-file", file], { signal });
    keyHint = await keyOf(machine);
  }
  return {
    id,
    owner: { ...repository, keyHint: await keyOf(owner) },
    machine: { ...repository, password, keyHint },
  };
}

/** The repository may have backups of this cluster from before `backup disable`. */
async function recordEarlier(
  director: Director,
  { credentials, signal, commit }: Operation,
): Promise<void> {
  await using restic = await openRestic(director, credentials, "owner", signal);
  const wanted = [CLUSTER, ...listItems(director).map(({ key }) => key)];
  for (const one of await restorable(director, restic, undefined, signal)) {
    if (!wanted.includes(one.item)) continue;
    await commit([
      putOp(
        director.keys.of("backupResult", one.item),
        encodeRecord("backupResult", resultOf(one)),
      ),
    ]);
  }
}

/** A machine that cannot be asked now is only a warning: its backups fail visibly until it can. */
async function probe(
  director: Director,
  machine: string,
  id: string,
  operation: Operation,
): Promise<void> {
  const name = nameOfMachine(director.view, machine);
  try {
    requireCapable(director, machine);
  } catch (error) {
    return operation.report({ type: "warning", text: harmless(errorText(error)) });
  }
  const seen = await director.runTask(machine, "probe", {}, operation).catch((cause: unknown) => {
    const { message, hint } = toJobError(cause);
    throw new NodeError("failed", `${name}: ${message}`, { ...(hint && { hint }), cause });
  });
  if (seen === id) return;
  throw new NodeError("failed", `${name} has another repository at that location`, {
    hint: "mount the same storage on every machine, or use an sftp: or s3: location",
  });
}

/** Returns the machines that have a network file system at the location. */
async function locate(
  director: Director,
  location: string,
  machines: readonly string[],
  operation: Operation,
): Promise<string[]> {
  const remote: string[] = [];
  for (const machine of location.startsWith("/") ? machines : []) {
    // A machine that is down cannot tell.
    if (await director.runTask(machine, "locate", {}, operation).catch(() => false))
      remote.push(machine);
  }
  return remote;
}

async function deleteUnusedCredentials(
  { view, keys, store }: BackupContext,
  { commit }: Operation,
): Promise<void> {
  if (!view.canReadAll("backupSettings", "backupOperation")) return;
  const used = [settingsOf(view), view.records.backupOperation.get("restore")?.value].map(
    (one) => `${valueKey(keys, CREDENTIALS)}${one?.credentials}/`,
  );
  const { kvs } = await store.range(valueKey(keys, CREDENTIALS), { prefix: true });
  const stored = kvs.map(({ key }) => Buffer.from(key).toString("utf8"));
  await commit(stored.filter((key) => !used.some((one) => key.startsWith(one))).map(deleteOp));
}

/** Forgets the settings and credentials. Operations in progress end, because their records go. */
export async function disable(context: BackupContext): Promise<void> {
  const { view, keys, store } = context;
  await noteRestore(context);
  const kinds = ["backupSettings", "backupOperation", "backupResult"] as const;
  const prefixes = [...kinds.map((kind) => keys.of(kind, "")), valueKey(keys, CREDENTIALS)];
  await view.reaches((await store.txn({ compare: [], success: prefixes.map(deleteAll) })).revision);
}

function deleteAll(prefix: string): RequestOp {
  const { key, rangeEnd } = noneUnder(prefix);
  return { type: "delete", request: { key, ...(rangeEnd && { rangeEnd }) } };
}
