import { vethName } from "../names.js";
import { type Connection, planConnect } from "../plan/connect.js";
import type { Run } from "./commands.js";
import CONNECT_SCRIPT from "./connect.pl?raw";

/** The numbers of unshare(2) and setns(2). All newer architectures have those of arm64. */
const SYSTEM_CALLS = process.arch === "x64" ? ["272", "308"] : ["97", "268"];
const CONNECT_COMMAND = ["perl", "-e", CONNECT_SCRIPT, ...SYSTEM_CALLS];

/** Each container in a batch has one process at a time. */
const BATCH_MAX = 24;

interface Request {
  readonly connection: Connection;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** Connects containers. Those that arrive while a script runs share the next one. */
export class Connector {
  readonly #run: Run;
  readonly #waiting: Request[] = [];
  #isBusy = false;

  constructor(run: Run) {
    this.#run = run;
  }

  connect(connection: Connection): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ connection, resolve, reject });
      if (!this.#isBusy) void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    this.#isBusy = true;
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0, BATCH_MAX);
      try {
        await this.#run([
          ...CONNECT_COMMAND,
          ...batch.flatMap((one) => planConnect(one.connection)),
        ]);
        for (const { resolve } of batch) resolve();
      } catch (error) {
        if (batch.length === 1) batch[0]!.reject(error);
        else for (const request of batch) this.#retryAlone(request);
      }
    }
    this.#isBusy = false;
  }

  /** One container's failure must not fail the others of its batch. */
  #retryAlone({ connection, resolve, reject }: Request): void {
    const undo = [
      `link delete ${vethName(connection.address)}`,
      `netns delete ${connection.namespace}`,
    ];
    this.#run(["ip", "-force", "-batch", "-"], `${undo.join("\n")}\n`)
      .catch(() => undefined)
      .then(() => this.#run([...CONNECT_COMMAND, ...planConnect(connection)]))
      .then(() => resolve(), reject);
  }
}
