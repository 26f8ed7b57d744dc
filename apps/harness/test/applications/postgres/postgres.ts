import type { Application } from "../application.js";
import { linesOf, type Project } from "../project.js";

const query = (project: Project, sql: string) => project.exec("app", "psql", "-Atc", sql);

/** A record is a row. Its table comes from the init script, and its column from the migration. */
export const postgres: Application = {
  name: "postgres",
  images: ["postgres"],
  async write(project, record) {
    await query(project, `INSERT INTO orders (item) VALUES ('${record}')`);
  },
  read: async (project) => linesOf(await query(project, "SELECT item FROM orders")),
};
