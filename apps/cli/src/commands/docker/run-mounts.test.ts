import { describe, expect, it, vi } from "vitest";
import { contextOf } from "../../../test/context.js";
import { mountsOf, planRunMounts } from "./run-mounts.js";

vi.mock("../../projects/own-machine.js", () => ({ ownMachine: async () => undefined }));

describe("docker run with a distant machine", () => {
  const { context } = contextOf({
    machines: async () => [
      { id: "m1", name: "home", availability: "active" },
      { id: "m2", name: "rented", availability: "active", distant: true },
    ],
    volumes: {
      list: async () => [
        { name: "photos_data", machine: "m1", state: "ready" },
        { name: "edge_state", machine: "m2", state: "ready" },
        { name: "edge_logs", machine: "m2", state: "ready" },
      ],
      identify: async ({ machine }) => (machine === "m1" ? { identity: "1" } : {}),
    },
  });
  const plan = (options) =>
    planRunMounts(context, mountsOf(options), { volumes: new Map() }, { isAttached: true });

  it("creates no volume there, although that machine has the most", async () => {
    expect(await plan({ volume: ["private:/data"] })).toMatchObject({ machine: "m1" });
  });

  it("does not require a mounted path to exist there", async () => {
    const { volumes } = await plan({ mount: ["type=bind,src=/etc/photos,dst=/config"] });
    expect(volumes).toEqual(["/etc/photos:/config"]);
  });
});
