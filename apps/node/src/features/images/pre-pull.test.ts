import { withPins } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { digestOf, startImageState } from "../../../test/support/image-state.js";
import { machinesToUpdate } from "./pre-pull.js";

it("names the machines that run a tag and can take its new image", async () => {
  const { view, put } = await startImageState("m1", "m2", "m3", "m4");
  await put("machine", "m3", { ...view.machines.get("m3")?.value, disk: "full" });
  const tags = { m1: "web:1", m2: "web:10", m3: "web:1", gone: "web:1" };
  for (const [machine, tag] of Object.entries(tags)) {
    const content = withPins("[Container]", { [`image:localhost/${tag}`]: digestOf("1") });
    await put("unit", `${machine}.service`, { content, hash: "h" });
    const state = { hash: "h", load: "loaded", active: "active", sub: "running", launched: true };
    const counters = { mainPid: 1, restarts: 0, changedAt: 0 };
    await put("state", `${machine}.service/${machine}`, { ...state, ...counters });
  }
  const image = { digest: digestOf("2"), size: 1, tags: ["localhost/web:1"] };
  expect(machinesToUpdate({ ...image, platforms: ["linux/amd64"] }, view)).toEqual(["m1"]);
  expect(machinesToUpdate({ ...image, platforms: ["linux/arm64"] }, view)).toEqual([]);
});
