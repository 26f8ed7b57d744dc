import { expect } from "vitest";
import { untilFinished } from "../support.js";
import type { Server } from "./server.js";
import {
  type Direction,
  dockerState,
  notes,
  OverlapWatch,
  runningInDocker,
  runningNotes,
} from "./sides.js";
import { siteAt, Writers } from "./writers.js";

/** Each row goes into an anonymous volume, a named volume and a bind mount. */
const STORES = {
  environment: { STORES: "/data /named /bound" },
  volumes: ["named:/named", "./bound:/bound"],
};

/** Starts two projects under Docker that share a network, and writes to them until the test ends. */
export async function startSmallProjects(server: Server) {
  await server.dockerUp("shop", {
    services: { web: notes("shop", { ...STORES, ports: ["8001:80"] }) },
    volumes: { named: {} },
  });
  await server.dockerUp("blog", {
    services: { web: notes("blog", { ...STORES, ports: ["8002:80"], restart: "unless-stopped" }) },
    volumes: { named: {} },
    networks: { default: { name: "shop_default", external: true } },
  });
  await server.sh("sync -f /srv");
  const before = await dockerState(server);
  const sites = [siteAt(server, "shop", 8001), siteAt(server, "blog", 8002)];
  const writers = untilFinished(new Writers(server, sites));
  const overlaps = untilFinished(new OverlapWatch(server));
  await writers.untilServed();

  /** Asserts that only the destination runs the projects, and that they have all their rows. */
  async function expectMoved(direction: Direction): Promise<void> {
    await writers.expectNoLoss();
    overlaps.expectNone();
    expect(runningNotes(server)).toEqual(["blog", "shop"]);
    if (direction === "to-docker") expect(await dockerState(server)).toBe(before);
    else expect(await runningInDocker(server)).toEqual([]);
  }
  return { writers, overlaps, expectMoved };
}
