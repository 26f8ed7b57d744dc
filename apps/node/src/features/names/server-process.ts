import { type ChildProcess, spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import {
  type Acknowledgement,
  type Counts,
  type ServerSettings,
  type ServerState,
  type Update,
  WANTS_RECORDS,
} from "./protocol.js";
import { changesOf } from "./table-changes.js";

/** A server that takes longer to start or to apply an update is replaced, in milliseconds. */
const ANSWER_MS = 30_000;

/** The daemon's handle on one name server process. */
export class ServerProcess {
  /** Resolves with the reason when the process has exited. */
  readonly exited: Promise<string>;
  /** The server's counts at its last answer. */
  counts: Counts | undefined;
  readonly #child: ChildProcess;
  readonly #answers = new EventEmitter();
  readonly #gone = new AbortController();
  /** The state of the last update, so that only changed parts are sent. */
  #sent: ServerState | undefined;

  constructor(settings: ServerSettings, onWantsRecords: () => void) {
    const root = dirname(createRequire(import.meta.url).resolve("@flotilla/node/package.json"));
    const args = [join(root, "dist/name-server.cjs"), JSON.stringify(settings)];
    this.#child = spawn(process.execPath, args, {
      detached: true,
      cwd: "/",
      env: {},
      stdio: ["ignore", "ignore", "ignore", "ipc"],
    });
    this.#child.on("message", (message) => {
      if (message === WANTS_RECORDS) onWantsRecords();
      else this.#answers.emit("answer", message);
    });
    this.exited = new Promise((resolve) => {
      const end = (reason: string): void => {
        this.#gone.abort(new Error(reason));
        resolve(reason);
      };
      this.#child.on("error", (error) => end(error.message));
      this.#child.on("close", (code, signal) =>
        end(`it exited with ${signal ?? `status ${code}`}`),
      );
    });
  }

  /** Resolves when the server answers with this state. Do not call it again before that. */
  async update(state: ServerState, { wantsCounts = false } = {}): Promise<void> {
    const update = updateBetween(this.#sent, state);
    this.#sent = state;
    if (Object.keys(update).length === 0 && !wantsCounts) return;
    const { signal } = this.#gone;
    const late = setTimeout(() => this.#child.kill("SIGKILL"), ANSWER_MS).unref();
    try {
      this.#child.send(update, () => {});
      const [answer] = (await once(this.#answers, "answer", { signal })) as [Acknowledgement];
      if (answer.error !== undefined) throw new Error(answer.error);
      this.counts = answer.counts;
    } catch (error) {
      throw signal.aborted ? signal.reason : error;
    } finally {
      clearTimeout(late);
    }
  }

  /** Leaves the process to itself. It exits once no container runs, or another has taken over. */
  detach(): void {
    this.#gone.abort(new Error("flotillad is stopping"));
    if (this.#child.connected) this.#child.disconnect();
    this.#child.unref();
  }
}

function updateBetween(sent: ServerState | undefined, state: ServerState): Update {
  const { table, cluster, pids } = state;
  return {
    ...(!isDeepStrictEqual(sent?.table, table) && { table: changesOf(sent?.table, table) }),
    ...(cluster && !isDeepStrictEqual(sent?.cluster, cluster) && { cluster }),
    ...(!isDeepStrictEqual(sent?.pids, pids) && { pids }),
  };
}
