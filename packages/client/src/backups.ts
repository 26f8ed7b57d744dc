import type { IncomingMessage } from "node:http";
import type {
  BackupDumpQuery,
  BackupFile,
  BackupFilesQuery,
  BackupInfo,
  BackupRunQuery,
  BackupStatus,
  PostBackupRestore,
  PutBackupSettings,
  RestoredData,
  RestoreOutcome,
} from "./api/backups.js";
import type { Route } from "./api/routes.js";
import { type CallOptions, call } from "./call.js";
import type { Connection } from "./connection.js";
import { type ProgressOptions, readOutcome } from "./images.js";
import { readLines } from "./lines.js";
import { pathOf, type Query } from "./path.js";

/** The node first waits for the repository, for up to two minutes. */
const REPOSITORY_MS = 150_000;

/** The header of a restore's response that has its ID. */
export const RESTORE_HEADER = "flotilla-restore";

/** Options of {@link BackupClient.restore}. */
export interface RestoreOptions extends ProgressOptions {
  /** Gets the ID for {@link BackupClient.restoreOutcome}, before any data changes. */
  readonly onStarted?: (id: string) => void;
}

const BACKEND_VARIABLES: Readonly<Record<string, RegExp>> = {
  s3: /^AWS_(ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN|DEFAULT_REGION|PROFILE|SHARED_CREDENTIALS_FILE)$/,
  b2: /^B2_/,
  azure: /^AZURE_/,
  gs: /^GOOGLE_/,
  swift: /^(OS|ST)_/,
  rest: /^RESTIC_REST_/,
  rclone: /^RCLONE_/,
};

/** Returns the variables of an environment that restic's backend for a location reads. */
export function backendVariables(
  location: string,
  environment: Readonly<Record<string, string | undefined>>,
): Record<string, string> {
  const [, pattern] =
    Object.entries(BACKEND_VARIABLES).find(([name]) => location.startsWith(`${name}:`)) ?? [];
  return Object.fromEntries(
    Object.entries(environment).flatMap(([name, value]) =>
      value && pattern?.test(name) ? [[name, value]] : [],
    ),
  );
}

/** Calls for the cluster's backups. Aborting a call does not stop its operation. */
export class BackupClient {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Returns the settings, and the method and last backup of each volume. */
  status(options: CallOptions = {}): Promise<BackupStatus> {
    return call(this.#connection, "GET /flotilla/v1/backup-status", options);
  }

  /** Turns backups on, or changes the given settings. Creates the repository if it does not exist. */
  configure(settings: PutBackupSettings, options?: ProgressOptions): Promise<BackupStatus> {
    return this.#follow("PUT /flotilla/v1/backup-settings", settings, options);
  }

  /** Turns backups off, and cancels the operations in progress. */
  async disable(options: CallOptions = {}): Promise<void> {
    await call(this.#connection, "DELETE /flotilla/v1/backup-settings", options);
  }

  /** Ends a trial restore, and lets the backups of a restored cluster expire. */
  async resume(options: CallOptions = {}): Promise<void> {
    await call(this.#connection, "POST /flotilla/v1/backup-settings/resume", options);
  }

  /** Lists the backups in the repository, oldest first. */
  list(options: CallOptions = {}): Promise<BackupInfo[]> {
    const input = { ...options, timeoutMs: REPOSITORY_MS };
    return call(this.#connection, "GET /flotilla/v1/backups", input);
  }

  /** Backs up everything now. Rejects if any part fails. */
  run({ moved, ...options }: BackupRunQuery & ProgressOptions = {}): Promise<BackupStatus> {
    return this.#follow("POST /flotilla/v1/backups", undefined, options, { moved });
  }

  /** Reads all data in the repository. Rejects if any is damaged or missing. */
  verify(options?: ProgressOptions): Promise<BackupStatus> {
    return this.#follow("POST /flotilla/v1/backups/verify", undefined, options);
  }

  /** Restores a volume or a project, and keeps the data that it replaces. */
  async restore(
    request: PostBackupRestore,
    { signal, onProgress, onStarted }: RestoreOptions = {},
  ): Promise<RestoredData[]> {
    const path = pathOf("POST /flotilla/v1/backups/restore", {});
    const response = await this.#connection.open({ method: "POST", path, body: request, signal });
    const id = response.headers[RESTORE_HEADER];
    if (typeof id === "string") onStarted?.(id);
    return readOutcome(response, onProgress);
  }

  /** Returns what became of a restore, also after its connection was lost. */
  restoreOutcome(id: string, options: CallOptions = {}): Promise<RestoreOutcome> {
    const input = { ...options, parameters: { id } };
    return call(this.#connection, "GET /flotilla/v1/backup-restores/:id", input);
  }

  /** Returns the saved output of a volume's dump command. The stream fails if it is incomplete. */
  dump(
    name: string,
    { signal, ...query }: BackupDumpQuery & CallOptions = {},
  ): Promise<IncomingMessage> {
    const path = pathOf("GET /flotilla/v1/backup-dumps/:name", { name }, query);
    return this.#connection.open({ method: "GET", path, signal, timeoutMs: REPOSITORY_MS });
  }

  /** Lists the files at or below a path of a backup. It throws if the list is incomplete. */
  async *files({
    signal,
    ...query
  }: BackupFilesQuery & CallOptions = {}): AsyncGenerator<BackupFile> {
    const path = pathOf("GET /flotilla/v1/backup-files", {}, query);
    const request = { method: "GET", path, signal, timeoutMs: REPOSITORY_MS };
    for await (const line of readLines(await this.#connection.open(request)))
      yield JSON.parse(line);
  }

  /** Returns the content of one file of a backup. The stream fails if it is incomplete. */
  file(
    name: string,
    { signal, ...query }: BackupDumpQuery & CallOptions = {},
  ): Promise<IncomingMessage> {
    const path = pathOf("GET /flotilla/v1/backup-files/:name", { name }, query);
    return this.#connection.open({ method: "GET", path, signal, timeoutMs: REPOSITORY_MS });
  }

  async #follow<T>(
    route: Route,
    body: object | undefined,
    { signal, onProgress }: ProgressOptions = {},
    query: Query = {},
  ): Promise<T> {
    const [method = ""] = route.split(" ");
    const path = pathOf(route, {}, query);
    return readOutcome(await this.#connection.open({ method, path, body, signal }), onProgress);
  }
}
