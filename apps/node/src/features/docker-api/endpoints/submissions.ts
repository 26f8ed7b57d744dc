import type { Client, PutDeployment } from "@flotilla/client";
import { QueueTicket } from "@flotilla/client/internal";
import { Serial } from "../../../serial.js";

/** The time limit for a project's other deployments to end. */
const QUEUE_MS = 300_000;

/**
 * Submits the deployments of this machine's Docker clients. Together they take one place in a project's
 * queue, so that a client that repeats its request cannot fill the queue and lock out the users.
 */
export class Submissions {
  /** Each socket limits its open requests, and so those that wait here. */
  readonly #waiting = new Map<string, { readonly serial: Serial; count: number }>();

  /** Returns the deployment's ID once the cluster has accepted it. */
  async submit(api: Client, project: string, body: PutDeployment): Promise<string> {
    const beganMs = performance.now();
    const waiting = this.#waiting.getOrInsert(project, { serial: new Serial(), count: 0 });
    waiting.count += 1;
    try {
      return await waiting.serial.run(async () => {
        await using ticket = new QueueTicket(api, project, { beganMs });
        await ticket.submitInTurn(body, beganMs + QUEUE_MS - performance.now());
        return ticket.id;
      });
    } finally {
      waiting.count -= 1;
      if (waiting.count === 0) this.#waiting.delete(project);
    }
  }
}
