import { parseUnitName } from "@flotilla/units";
import { expect, it } from "vitest";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { notRunning } from "./not-running.js";

it("hints at how to get a running service for exec", () => {
  const states = { "loaded.service": "loaded", "failed.service": "launched" };
  const desired = new Map(
    Object.entries(states).map(([name, state]) => [name, { value: { state } }]),
  );
  const hintOf = (unit: string): string | undefined =>
    notRunning(parseUnitName(unit), { desired } as unknown as ClusterView).hint;
  expect(hintOf("loaded.service")).toBe("flotilla start loaded.service");
  expect(hintOf("failed.service")).toContain("flotilla status failed.service shows why");
  expect(hintOf("web.socket")).toContain("give the service");
});
