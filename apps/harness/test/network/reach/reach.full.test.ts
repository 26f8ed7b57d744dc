// Compares who can reach what on a server with Docker, and on one with Flotilla.
import { dockerUnavailable, PATIENCE } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { DOCKER } from "../../../src/bench/docker/sides.js";
import { canRunNetworkCluster } from "../cluster.js";
import { DIFFERENCES } from "./differences.js";
import { observe } from "./observe.js";
import { FLOTILLA } from "./site.js";

it.skipIf(dockerUnavailable() || !canRunNetworkCluster)(
  "lets through the connections that Docker does, and no others",
  async () => {
    // Each side must have removed its machines before the test fails for the other.
    const sides = [observe(DOCKER), observe(FLOTILLA)];
    await Promise.allSettled(sides);
    const [docker, flotilla] = await Promise.all(sides);
    expect(Object.keys(flotilla).sort()).toEqual(Object.keys(docker).sort());
    // The engines would also agree if a source could not connect at all.
    expect(docker).toMatchObject({
      "build > private-neighbour:80": "private-neighbour",
      "other > host-gateway:published-on-all": "web",
      "private-neighbour > ipv6:published-on-ipv6": "web",
      "public-neighbour > private:host-on-private": "host",
      "public-neighbour > private-neighbour:80": "nobody",
    });

    const unintended: string[] = [];
    const unseen = new Set(DIFFERENCES);
    for (const [connection, expected] of Object.entries(docker)) {
      const actual = flotilla[connection];
      if (actual === expected) continue;
      const blocked = { Docker: actual, Flotilla: expected };
      const difference = DIFFERENCES.find(
        ({ only, connections }) => blocked[only] === "nobody" && connections.test(connection),
      );
      if (difference) unseen.delete(difference);
      else unintended.push(`${connection}: ${expected} under Docker, ${actual} under Flotilla`);
    }
    expect(unintended.sort()).toEqual([]);
    expect([...unseen]).toEqual([]);
  },
  300_000 * PATIENCE,
);
