import { expect, it } from "vitest";
import { startBackupState } from "../../../test/support/backup-state.js";
import { clusterFindings } from "./findings.js";

it("warns that a unit can leave its data behind only if there is a second machine, up or down", async () => {
  const cluster = await startBackupState();
  await cluster.unit("app", "Volume=/srv/app:/data");
  const codes = () => clusterFindings({ ...cluster, advice: {} }).map(({ code }) => code);
  expect(codes()).toEqual(["stateful-unit-can-move"]);

  for (const name of ["m1", "m3"]) await cluster.remove("machine", name);
  expect(codes()).toEqual([]);

  await cluster.put("roster", "m3", { name: "m3", ip: "10.0.0.3" });
  expect(codes()).toEqual(["stateful-unit-can-move"]);
});
