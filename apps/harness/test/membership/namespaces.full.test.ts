import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { canCreateNetworks, TestNetwork, waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { installPackage } from "../../../../scripts/package/install.mjs";
import { hasWireguard } from "../network/cluster.js";
import { doctorNames } from "../operations/support.js";
import { untilFinished } from "../support.js";
import { Site } from "./machines.js";

it.skipIf(!canCreateNetworks() || !hasWireguard)(
  "four hosts form a cluster with four commands, and survive the loss of the first",
  async () => {
    const network = untilFinished(await TestNetwork.create());
    const site = untilFinished(new Site());
    const installing = installPackage(site.root);
    const hosts = [];
    for (const name of ["n1", "n2", "n3", "n4"]) hosts.push(await network.addHost(name));
    const { bin } = await installing;
    const [first, ...others] = hosts.map(({ name, enter }) =>
      site.add(name, { prefix: enter, bin, flags: [] }),
    );

    const token = await first.init();
    const unit = join(site.root, "web.service");
    writeFileSync(unit, "[Service]\nExecStart=/bin/sleep 100000\n");
    await first.ok("start", unit);
    await Promise.all(others.map((machine) => machine.join(token)));
    await first.sees("voter up", "voter up", "voter up", "worker up");
    const members = await first.api.membership.members();
    expect(members.map(({ name, api }) => [name, api])).toEqual(
      hosts.map(({ name, ip }) => [name, `https://${ip}:49153`]),
    );

    await hosts[0].disconnect();
    await first.daemon!.kill();
    const roleOf = ({ name }) => members.find((each) => each.name === name)!.role;
    const manager = others.find((machine) => roleOf(machine) === "manager")!;
    await manager.sees("voter down", "voter up", "voter up", "worker up");
    await doctorNames(manager.api, "store-member-down", "n1");
    await waitFor(
      "the unit to run elsewhere",
      async () => !(first.id in (await manager.pidsOf("web.service", 1))),
    );

    // The CA and the store still work: the worker takes the lost machine's place.
    const worker = others.find((machine) => roleOf(machine) === "worker")!;
    await waitFor("the promotion", () => manager.ok("machine", "promote", worker.name));
    await waitFor("the removal", () => manager.ok("machine", "remove", "n1"));
    await worker.sees("voter up", "voter up", "voter up");
  },
  // On a busy machine, npm alone takes minutes to install the package.
  600_000,
);
