import type { HandedConnection } from "./connection.js";

/** What is needed of the supervisor. */
export interface ServedConnectionsOptions {
  /** Makes a unit of a template. */
  readonly load: (name: string, template: string) => Promise<void>;
  /** Leaves a unit alone that is up. */
  readonly unload: (name: string) => Promise<void>;
  /** Asks for a start; false when there can be none. `ended` is called when the job is over. */
  readonly start: (name: string, ended: () => void) => boolean;
  readonly log: (name: string, message: string) => void;
}

/** Units that are there for one connection each (Accept=yes): made when it comes, gone when it is over. */
export class ServedConnections {
  readonly #options: ServedConnectionsOptions;
  /** Those whose service has not started yet, by its name. */
  readonly #waiting = new Map<string, HandedConnection>();

  constructor(options: ServedConnectionsOptions) {
    this.#options = options;
  }

  /** What a service that is about to start is handed; undefined for all that serve no connection. */
  connectionOf(name: string): readonly HandedConnection[] | undefined {
    const connection = this.#waiting.get(name);
    return connection && [connection];
  }

  async serve(template: string, instance: string, connection: HandedConnection): Promise<void> {
    const name = template.replace("@.", `@${instance}.`);
    const { load, start, log } = this.#options;
    this.#waiting.set(name, connection);
    const started = (): void => {
      this.#waiting.delete(name);
      // The service has its own descriptor of it, or there is none.
      void connection.close().catch((error: Error) => log(template, error.message));
      // Of one that was never let start, by a condition for one, no change of state tells.
      this.ended(name);
    };
    try {
      await load(name, template);
      if (!start(name, started)) throw new Error("it cannot be started");
    } catch (error) {
      log(template, `Dropped a connection: ${(error as Error).message}`);
      started();
    }
  }

  /** The service may be down for good: then it goes. */
  ended(name: string): void {
    // After all that its end sets off in this turn.
    setImmediate(() => {
      void this.#options.unload(name).catch((error: Error) => {
        this.#options.log(name, `Failed to unload the connection's instance: ${error.message}`);
      });
    });
  }
}
