import { readFileSync } from "node:fs";
import { join } from "node:path";
import { startMember, startStore } from "@flotilla/kv";
import { expect, it } from "vitest";
import { FlotillaCluster, freePorts, waitFor } from "../../src/index.js";
import { LONG_LEASES, temporaryDirectory, untilFinished } from "../support.js";

it("a machine with an external store follows its members, also across a restart", async () => {
  const first = untilFinished(await startStore({ name: "first" }));
  const store = first.clientUrls[0]!.replace("http", "etcd");
  const options = { directory: temporaryDirectory(), members: 1, store, flags: [LONG_LEASES] };
  const machine = untilFinished(await FlotillaCluster.start(options)).other();

  const peerUrls = [`http://127.0.0.1:${(await freePorts(1))[0]}`];
  await first.cluster.add(peerUrls);
  const second = untilFinished(
    await startMember({
      name: "second",
      listenPeerUrls: peerUrls,
      initialCluster: { second: peerUrls },
      initialClusterState: "existing",
      joinEndpoints: first.clientUrls,
    }),
  );
  const saved = (): string[] =>
    JSON.parse(readFileSync(join(machine.directory, "store-endpoints.json"), "utf8")).endpoints;
  await waitFor("both endpoints", () => saved().length === 2);

  await waitFor("the removal", async () => {
    await second.cluster.remove(first.memberId).catch(() => {});
    return second.status().members.length === 1;
  });
  await first.stop();
  await waitFor("one endpoint", () => saved().length === 1);
  expect(saved()).toEqual(second.clientUrls);

  await machine.stop();
  machine.start();
  await machine.ready();
  const unit = { content: "[Service]\nExecStart=/bin/true\n", desired: "inactive" } as const;
  await machine.api.put("a.service", unit);
  expect(await second.local.get("/flotilla/units/a.service")).not.toBeNull();
  await machine.stop();
});
