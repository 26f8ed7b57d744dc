import type { Application } from "../application.js";
import { eventually, linesOf, type Project } from "../project.js";

const client = (project: Project, ...args: string[]) =>
  project.exec("worker", "python3", "/client.py", ...args);

/** A record is a confirmed, persistent message. */
export const rabbitmq: Application = {
  name: "rabbitmq",
  images: ["rabbitmq"],
  async install(project) {
    // The server answers the health check before it listens.
    await eventually("the queue", () => client(project));
    // Mnesia may write a new queue's commit 2 s after the reply. A crash or a capture before that loses the queue.
    const sync = "mnesia_recover:sync(), ok = mnesia:sync_log().";
    await project.exec("rabbitmq", "rabbitmqctl", "eval", sync);
  },
  async write(project, record) {
    await client(project, record);
  },
  read: async (project) => linesOf(await client(project)),
};
