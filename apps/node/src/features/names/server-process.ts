import { type ChildProcess, spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import {
  type Acknowledgement,
  type Counts,
  type ServerSettings,
  type Update,
  WANTS_RECORDS,
} from "./protocol.js";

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
  /** The parts of the last update as JSON, so that only changed parts are sent. */
  readonly #sent = new Map<string, string>();

  constructor(settings: ServerSettings, onWantsRecords: () => void) {
    const root = dirname(createRequire(import.meta.url).resolve("@flotilla/node/package.json"));
    const args = [join(root, "dist/name-server.js"), JSON.stringify(settings)];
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
  async update(state: Update, { wantsCounts = false } = {}): Promise<void> {
    const changed = Object.entries(state).filter(([part, value]) => {
      const json = JSON.stringify(value);
      return json !== this.#sent.get(part) && this.#sent.set(part, json);
    });
    if (changed.length === 0 && !wantsCounts) return;
    const { signal } = this.#gone;
    const late = setTimeout(() => this.#child.kill("SIGKILL"), ANSWER_MS).unref();
    try {
      this.#child.send(Object.fromEntries(changed), () => {});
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
