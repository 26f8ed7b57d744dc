import type { History } from "../history/history.js";
import type { Server } from "../server.js";
import { connectionFacts } from "./connections.js";
import { type Facts, merge } from "./facts.js";
import { processFacts, runningOn } from "./processes.js";
import { inspectAll, mountedSocketFacts, socketFacts } from "./socket.js";

/** Observes one side during one history. */
export class Observer {
  readonly #server: Server;
  readonly #history: History;
  /** The identities and IDs of the containers of earlier steps. */
  readonly #known = new Set<string>();
  #latest: readonly string[] = [];

  constructor(server: Server, history: History) {
    this.#server = server;
    this.#history = history;
  }

  /** Describes the containers. It starts no process, so it can be polled. */
  async containers(): Promise<Facts> {
    const { machine, socket } = this.#server;
    const inspected = await inspectAll(socket);
    const running = runningOn(machine);
    this.#latest = [...inspected.map(({ Id }) => Id), ...running.map(({ identity }) => identity)];
    return merge(
      processFacts(running, this.#known),
      await socketFacts(socket, inspected, this.#known),
    );
  }

  /** Describes the answers that clients get from ports, peers and mounted sockets. */
  async answers(): Promise<Facts> {
    const running = runningOn(this.#server.machine);
    return merge(
      await connectionFacts(this.#server, this.#history, running),
      await mountedSocketFacts(running),
    );
  }

  /** From now on, the containers that were last seen count as kept. */
  endStep(): void {
    for (const id of this.#latest) this.#known.add(id);
  }
}
