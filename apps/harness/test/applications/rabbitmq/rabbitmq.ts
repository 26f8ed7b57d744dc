import type { Application } from "../application.js";
import { eventually, linesOf, type Project } from "../project.js";

const client = (project: Project, ...args: string[]) =>
  project.exec("worker", "python3", "/client.py", ...args);

/** A record is a confirmed, persistent message. */
export const rabbitmq: Application = {
  name: "rabbitmq",
  images: ["rabbitmq"],
  // The server answers the health check before it listens.
  install: (project) => eventually("the queue", () => client(project)),
  async write(project, record) {
    await client(project, record);
  },
  read: async (project) => linesOf(await client(project)),
};
