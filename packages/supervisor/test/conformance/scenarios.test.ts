import { describe, expect, it } from "vitest";
import { SCENARIOS } from "./scenarios.js";

describe("the scenarios", () => {
  it("name their own files flotilla-@…, so that the clean-up finds them after an interrupted run", () => {
    const misnamed = SCENARIOS.flatMap(({ title, name, units, reloaded }) => {
      const inSharedFolder = `(/run|/tmp|/var/lib)(/private)?/${name}-`;
      const asManagedDirectory = `^(Runtime|State)Directory=(.*[ :])?${name}-`;
      const missed = new RegExp(`${inSharedFolder}|${asManagedDirectory}`, "m");
      const texts = [...units.values(), ...reloaded.values()];
      return texts.some((text) => missed.test(text)) ? [title] : [];
    });
    expect(misnamed).toEqual([]);
  });
});
