import { expect, it } from "vitest";
import { requireKeptSettings } from "./kept-settings.js";

it("refuses a change only if an older manager would reset existing settings", async () => {
  const check = (capabilities, hasSettings) =>
    requireKeptSettings(
      { machines: async () => [{ name: "n1", capabilities }] },
      () => hasSettings,
    );
  await expect(check(["deployments"], true)).rejects.toThrow("the flotillad of n1 is too old");
  await check(["deployments"], false);
  await check(["deployments", "kept-settings"], true);
  await check(["containers"], true);
});
