import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { canRunSites, Sites } from "./sites.js";

it.runIf(canRunSites)(
  "joins a rented server to a home behind NAT, and shows the path",
  async () => {
    const sites = await Sites.create();
    const home = await sites.boot("home", await sites.internet.addHome({ mtu: 1_400 }));
    const rented = await sites.boot("rented");
    await home.init();

    // A machine that connects to itself has both ends of the connection.
    const { membership } = home.api;
    const own = { address: home.ip, port: Number(new URL(home.addresses.api).port) };
    await waitFor("a connection with two ends", async () => {
      const { source } = await membership.probe(own);
      return source && (await membership.probe({ ...own, client: source })).hasClient;
    });
    const closed = await membership.probe({
      address: rented.ip,
      port: 22,
      client: `${rented.ip}:1`,
    });
    expect(closed).toEqual({ hasClient: false });
    await expect(membership.probe({ address: "rented", port: 22 })).rejects.toThrow(/IPv4 address/);
    expect(await home.ok("machine", "ls")).not.toContain("PATH");

    await sites.add(rented, rented.ip);
    const listed = new RegExp(
      `PATH\nhome.*direct\nrented.*worker.*wireguard ${rented.ip}:51874\n$`,
    );
    await waitFor("the path", async () => listed.test(await home.ok("machine", "ls")));
  },
);
