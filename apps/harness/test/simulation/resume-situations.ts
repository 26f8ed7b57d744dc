// Fixed scenarios for the order in which services return.
import type { Scenario } from "./scenario.js";
import { server, situation, succeed } from "./situations.js";

/** A member takes 10 s to start, so all three need 30 s if they start in turn. */
const member = (fields: object) =>
  server({ data: "plain", seconds: 10, startPeriod: "5m", restart: "always", ...fields });
const members = {
  first: member({ rejoins: "third" }),
  second: member({ dependsOn: { first: "healthy" } }),
  third: member({ dependsOn: { second: "healthy" } }),
};

/** The client exits unless the database serves. */
const withClient = {
  db: member({ seconds: 40 }),
  web: server({ restart: "always", seconds: 1, uses: "db", dependsOn: { db: "healthy" } }),
};

export const RESUME_SITUATIONS: Record<string, Scenario> = {
  "members that need each other lose power, and are restored": situation(members, [
    { type: "reboot", machine: "all", seconds: 2, withinSeconds: 20 },
    succeed("compose up --checkpoint"),
    succeed("compose rollback --data --yes 1"),
  ]),
  "a client that needs its database resumes before that is healthy": situation(withClient, [
    { type: "reboot", machine: "all", seconds: 2, withinSeconds: 55 },
    succeed("compose up --checkpoint"),
    succeed("compose rollback --data --yes 1"),
  ]),
};
