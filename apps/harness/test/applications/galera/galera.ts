import { expect } from "vitest";
import type { Application } from "../application.js";
import { linesOf, type Project } from "../project.js";

const MEMBERS = ["node1", "node2", "node3"];

const query = (project: Project, member: string, sql: string) =>
  project.exec(member, "mariadb", "-psecret", "--skip-column-names", "shop", "-e", sql);

/** A record is one row from each member, and every member has all of them. */
export const galera: Application = {
  name: "galera",
  images: ["mariadb"],
  leftOut: { "backup and restore": "a backup stops all members at once, which ends the cluster" },
  async install(project) {
    await query(project, "node1", "CREATE TABLE orders (id SERIAL PRIMARY KEY, item TEXT)");
  },
  async write(project, record) {
    for (const member of MEMBERS) {
      const insert = `INSERT INTO orders (item) VALUES ('${record}')`;
      await query(project, member, `SET wsrep_sync_wait = 7; ${insert}`);
    }
  },
  async read(project) {
    const sql = "SELECT item, count(*) FROM orders GROUP BY item ORDER BY item";
    const rows = linesOf(await query(project, "node1", sql));
    const records = rows.map((row) => row.split("\t")[0]);
    expect(rows).toEqual(records.map((record) => `${record}\t${MEMBERS.length}`));
    for (const member of MEMBERS.slice(1)) {
      expect(linesOf(await query(project, member, sql)), member).toEqual(rows);
    }
    return records;
  },
  async check(project) {
    const size = await query(project, "node1", "SHOW STATUS LIKE 'wsrep_cluster_size'");
    expect(size).toBe(`wsrep_cluster_size\t${MEMBERS.length}`);
  },
};
