import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { wireguardPublicKey } from "../src/host/wireguard.js";
import { HostUnderlay, planUnderlay, type UnderlayMachine } from "../src/internal.js";
import { ask, canRun, has, type Machine, Site } from "./site.js";

const CLOSED = `table ip closed { chain input { type filter hook input priority 0; policy drop;
  ct state established,related accept; udp dport 51874 accept; }; }`;

// The manager's address is also the tunnel's endpoint, as on a public server.
it.skipIf(!canRun || !has("wg") || !has("wireguard-go"))(
  "carries only the cluster's ports past a closed firewall, is restored, and is removed",
  async () => {
    await using site = await Site.create(2);
    const [manager, worker] = site.machines as [Machine, Machine];
    const describe = ({ key, host }: Machine, role: UnderlayMachine["role"], address: string) => ({
      id: host.name,
      name: host.name,
      role,
      address,
      publicKey: wireguardPublicKey(key),
    });
    const near = describe(manager, "manager", manager.host.ip);
    const far = describe(worker, "behind-nat", "10.213.77.1");
    const sides = [
      { machine: manager, state: { ...planUnderlay(near, [far]), ports: [80] } },
      { machine: worker, state: planUnderlay(far, [near]) },
    ].map((side) => ({ ...side, host: new HostUnderlay(side.machine.run) }));
    const apply = async (): Promise<boolean[]> => {
      const changes: boolean[] = [];
      for (const { machine, state, host } of sides) {
        changes.push(await host.apply(state, new Map(), machine.key));
        await host.openFirewalls(state);
      }
      return changes;
    };
    const reached = () =>
      waitFor("the manager", async () => {
        return (await ask(worker, `${near.address}:80`, { wait: 1 })) === `manager ${far.address}`;
      });
    for (const { run } of site.machines) {
      await run(["sh", "-c", "echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter"]);
    }
    await site.serve(manager, "manager", 80, 81);
    await manager.run(["nft", "-f", "-"], CLOSED);

    const copy = sides[1].host.apply(sides[0].state, new Map(), manager.key);
    await expect(copy).rejects.toThrow(`does not have the address ${near.address}`);

    expect(await apply()).toEqual([true, true]);
    await reached();
    expect(await ask(worker, `${near.address}:81`, { wait: 0.5 })).toBe("silence");
    expect(await apply()).toEqual([false, false]);

    await worker.run(["ip", "rule", "delete", "priority", "5181"]);
    expect(await apply()).toEqual([false, true]);
    await reached();

    for (const { machine, state, host } of sides) {
      await host.remove(state);
      const all = await machine.run(["sh", "-c", "ip link; ip rule; nft list ruleset"]);
      expect(all).not.toMatch(/underlay|lookup 51874/);
    }
  },
);
