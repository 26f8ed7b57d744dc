// The operations on backups continue without their client. After a lost connection, their status has the result.
import { setTimeout as sleep } from "node:timers/promises";
import { type BackupStatus, ClientError, type RestoredData } from "@flotilla/client";
import { withRetries } from "@flotilla/client/internal";
import { messageOf } from "@flotilla/internal";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";

const POLL_MS = 1_000;
const CHECK_HINT =
  "check the data, or repeat the restore; each one keeps the data that it replaces";

type Reporting = Pick<Context, "api" | "note">;

/** Returns the reasons why an operation has not done its work, given the status before and after it. */
type Judge = (before: BackupStatus, after: BackupStatus) => string[];

const JUDGES: Readonly<Record<"backup" | "verify", Judge>> = {
  backup(before, after) {
    const wanted = after.items.filter(({ method, reason }) => method !== "none" && !reason);
    return wanted.flatMap(({ name, machineName, lastBackupAt, error }) => {
      const earlier = before.items.find(
        (item) => item.name === name && item.machineName === machineName,
      );
      const isSaved = error === undefined && lastBackupAt !== earlier?.lastBackupAt;
      return isSaved ? [] : [`${name}: ${error ?? "it was not saved"}`];
    });
  },
  verify({ verification: before }, { verification: { error, lastVerifiedAt } }) {
    if (error !== undefined) return [error];
    return lastVerifiedAt === before.lastVerifiedAt ? ["the data was not read"] : [];
  },
};

/** Runs a backup or a verification. If its connection is lost, this waits for its end and reports its result. */
export async function withResult(
  context: Reporting,
  type: keyof typeof JUDGES,
  start: () => Promise<BackupStatus>,
): Promise<BackupStatus> {
  const before = await context.api.backups.status();
  try {
    return await start();
  } catch (error) {
    if (!isLost(error)) throw error;
  }

  context.note(`Lost the connection; waiting for the result of the ${type}.`);
  let after = await readStatus(context);
  while (isRunning(after, type)) {
    await sleep(POLL_MS);
    after = await readStatus(context);
  }
  const problems = JUDGES[type](before, after);
  if (problems.length === 0) return after;
  throw new CliError(`the ${type} has failed`, {
    details: problems.map(printable),
    hint: `flotilla backup ${type === "backup" ? "run" : type} repeats it`,
  });
}

/** Runs a restore. If its connection is lost, this waits for its end and reports its outcome. */
export async function withOutcome(
  context: Reporting,
  start: (onStarted: (id: string) => void) => Promise<RestoredData[]>,
): Promise<RestoredData[]> {
  let id: string | undefined;
  try {
    return await start((given) => {
      id = given;
    });
  } catch (error) {
    if (!isLost(error)) throw error;
    return id === undefined ? explainUnansweredRestore(context, error) : awaitOutcome(context, id);
  }
}

async function awaitOutcome({ api, note }: Reporting, id: string): Promise<RestoredData[]> {
  note("Lost the connection; waiting for the result of the restore.");
  for (;;) {
    const read = withRetries(() => api.backups.restoreOutcome(id), { isIdempotent: true });
    const {
      state,
      replaced,
      restored = [],
      error,
    } = await read.catch((cause: unknown) => {
      throw new CliError("cannot tell whether the restore has replaced the data", {
        details: [printable(messageOf(cause))],
        hint: CHECK_HINT,
        cause,
      });
    });
    if (state === "done") return restored;
    if (state === "failed") {
      const message = replaced
        ? "the restore has replaced the data, but has not finished"
        : "the restore has failed, and has replaced no data";
      throw new CliError(message, {
        details: error ? [printable(error.message)] : [],
        ...(error?.hint && { hint: printable(error.hint) }),
      });
    }
    await sleep(POLL_MS);
  }
}

/** Throws for a restore whose connection was lost before its ID arrived. */
async function explainUnansweredRestore(context: Reporting, error: unknown): Promise<never> {
  if (isRunning(await readStatus(context), "restore")) {
    throw new CliError("lost the connection to the restore, which continues", {
      hint: "flotilla backup status shows it until it has ended",
      cause: error,
    });
  }
  throw new CliError(
    "lost the connection to the restore, which may have replaced data; no restore runs now",
    {
      hint: CHECK_HINT,
      cause: error,
    },
  );
}

function isLost(error: unknown): boolean {
  return ClientError.is(error) && error.reason === "connection-lost";
}

function isRunning({ running }: BackupStatus, type: string): boolean {
  return running.some((operation) => operation.type === type);
}

function readStatus({ api }: Reporting): Promise<BackupStatus> {
  return withRetries(() => api.backups.status());
}
