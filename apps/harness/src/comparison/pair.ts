import { DOCKER, type Side } from "../bench/docker/sides.js";
import { cached } from "./cache.js";
import type { History } from "./history/history.js";
import { engineAfter } from "./history/moves.js";
import { cleanupScript, setupScript } from "./history/script.js";
import { record } from "./record.js";
import { type Finding, type ReplayOptions, replay } from "./replay.js";
import { Server } from "./server.js";

/** The steps that applied, and the unintended differences that they showed. */
export interface Comparison {
  readonly history: History;
  readonly findings: readonly Finding[];
}

/** A server of each side. They start on demand, and run one history after another. */
export class Pair implements AsyncDisposable {
  readonly #flotilla: Side;
  readonly #servers = new Map<Side, Promise<Server>>();
  /** The history whose projects a server still has. They are removed only if another follows. */
  readonly #leftOn = new WeakMap<Server, History>();
  #previous: History | undefined;
  #isDisposed = false;

  constructor(flotilla: Side) {
    this.#flotilla = flotilla;
  }

  /** Runs a history under Docker, unless that is cached, and then under Flotilla. */
  async compare(planned: History, options: ReplayOptions): Promise<Comparison> {
    const recording = await cached(planned, () =>
      this.#use(DOCKER, planned, (server) => record(server, planned)),
    );

    // Flotilla keeps a project's revisions after `down`, and a shrunk history must not depend on them.
    if (planned.shared.name === this.#previous?.shared.name) await this.#discard(this.#flotilla);
    this.#previous = planned;
    const findings = await this.#use(this.#flotilla, planned, (server) =>
      replay(server, recording, options),
    );
    // A history that has ended early, or in Flotilla, leaves projects that Docker cannot remove.
    const isStranded = findings.length > 0 || engineAfter(recording.history.steps) !== "Docker";
    if (this.#flotilla.hasDocker && isStranded) await this.#discard(this.#flotilla);
    return { history: recording.history, findings };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isDisposed = true;
    await Promise.all([this.#discard(DOCKER), this.#discard(this.#flotilla)]);
  }

  async #use<T>(side: Side, history: History, work: (server: Server) => Promise<T>): Promise<T> {
    if (this.#isDisposed) throw new Error("the comparison was interrupted");
    const starting = this.#servers.get(side) ?? Server.start(side);
    this.#servers.set(side, starting);
    try {
      const server = await starting;
      const left = this.#leftOn.get(server);
      if (left !== undefined) await server.run(cleanupScript(left));
      this.#leftOn.set(server, history);
      await server.run(setupScript(history));
      return await work(server);
    } catch (error) {
      await this.#discard(side);
      throw error;
    }
  }

  async #discard(side: Side): Promise<void> {
    const starting = this.#servers.get(side);
    this.#servers.delete(side);
    // A server that failed to start has removed itself, and its user has the error.
    const server = await starting?.catch(() => undefined);
    await server?.[Symbol.asyncDispose]();
  }
}
