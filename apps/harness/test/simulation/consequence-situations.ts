// Scenarios in which an ordinary command would lose data, or leave its work undone.
import type { Scenario, Step } from "./scenario.js";
import { fail, job, server, situation, succeed, wait } from "./situations.js";

const accept: Step = { type: "accept", succeeds: true };

export const CONSEQUENCE_SITUATIONS: Record<string, Scenario> = {
  "a new image migrates its volume and then crashes": situation(
    { db: server({ image: "built", data: "plain" }) },
    [
      { type: "edit-source", directory: "shop", release: { version: 2, fault: "crash" } },
      fail("compose up --build"),
      wait(30),
      succeed("compose rollback"),
    ],
  ),
  "a database is scaled by its count alone": situation({ db: server({ data: "plain" }) }, [
    fail("scale shop-db@ 2"),
    accept,
    wait(10),
  ]),
  "the schedule of backups changes, and then their retention": situation(
    { db: server({ data: "plain" }) },
    [
      succeed("backup configure /mnt/backups --password-file ../password --keep last=30"),
      succeed("backup run"),
      succeed("backup run"),
      succeed("backup configure /mnt/backups --password-file ../password --schedule weekly"),
      fail("backup configure --keep last=1"),
      accept,
    ],
  ),
  "up names a job that has completed": situation(
    { migrate: job(), web: server({ dependsOn: { migrate: "completed_successfully" } }) },
    [succeed("compose up migrate")],
  ),
};
