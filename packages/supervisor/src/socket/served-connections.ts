import type { HandedConnection } from "./connection.js";

export interface ServedConnectionsOptions {
  /** Instantiates a template. */
  readonly load: (name: string, template: string) => Promise<void>;
  /** Unloads a unit unless it is up. */
  readonly unload: (name: string) => Promise<void>;
  /** Queues a start, or returns false if it cannot. Calls `ended` when the job finishes. */
  readonly start: (name: string, ended: () => void) => boolean;
  readonly log: (name: string, message: string) => void;
}

/** Manages per-connection units (Accept=yes): loaded on accept, and unloaded when they stop. */
export class ServedConnections {
  readonly #options: ServedConnectionsOptions;
  /** The connections whose service has not started yet, by service name. */
  readonly #waiting = new Map<string, HandedConnection>();

  constructor(options: ServedConnectionsOptions) {
    this.#options = options;
  }

  /** Returns the connection for a starting service, or undefined if it serves none. */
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
      // The service now has its own copy of the descriptor, or did not start.
      void connection.close().catch((error: Error) => log(template, error.message));
      // A unit that never started, such as for an unmet condition, reports no state change.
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

  /** Unloads the service if it has stopped. */
  ended(name: string): void {
    // Deferred until the reactions to its stop have run.
    setImmediate(() => {
      void this.#options.unload(name).catch((error: Error) => {
        this.#options.log(name, `Failed to unload the connection's instance: ${error.message}`);
      });
    });
  }
}
