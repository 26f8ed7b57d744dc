// `npm run updates -w @flotilla/harness`
import { cpSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { NO_SYSTEMD, SystemdHost } from "../../src/cluster/systemd-host.js";
import { waitFor } from "../../src/index.js";
import { temporaryDirectory, untilFinished } from "../support.js";
import { LIMITS, settled, UpdateSite } from "./support.js";

const UNIT = `[Service]
ExecStart=/bin/sleep 100000
ExecStop=/usr/bin/touch /run/stopped
[X-Fleet]
MachineMetadata=init=systemd
`;

it.runIf(!NO_SYSTEMD)(
  "updates and rolls back under systemd without restarting the service or a unit",
  { timeout: 900_000 },
  async () => {
    const host = untilFinished(await SystemdHost.boot(temporaryDirectory()));
    const site = untilFinished(new UpdateSite());
    const flags = ["--public-ip=127.0.0.1", "--machine-ttl=30", "--network=false"];
    const manager = site.add("manager", { prefix: host.networkPrefix, flags });
    const { api } = manager;
    await manager.init();
    await api.updates.trust(site.key.publicKey.pem);
    const { token } = await api.membership.createJoinToken({ role: "worker" });
    cpSync(dirname(site.bin), join(host.runDirectory, "archive"), { recursive: true });
    const more = ["--name=worker", "--listen-api=127.0.0.1:5001", "--metadata=init=systemd"];
    await host.sh('/run/archive/bin/flotillad join "$@"', token, ...flags, ...more);
    await api.put("a.service", { content: UNIT, desired: "launched" });

    const observe = async () => ({
      service: await host.sh("systemctl show -p MainPID -p NRestarts -p ActiveState flotillad"),
      unit: await manager.pidsOf("a.service", 1),
    });
    const update = async (version, before?) => {
      await site.publish(version, site.archive(version, before));
      await api.updates.start({ version, ...LIMITS });
      return (await settled(manager, version)).update;
    };
    const version = async () =>
      JSON.parse(await host.sh("cat /var/lib/flotilla/update/current/release.json")).version;
    const first = await observe();

    expect(await update("1.0.0")).toMatchObject({ phase: "done" });
    expect([await version(), await observe()]).toEqual(["1.0.0", first]);
    expect((await update("2.0.0", "exit 1")).reason).toMatch(/^worker: rolled back: /);
    expect([await version(), await observe()]).toEqual(["1.0.0", first]);

    // The launcher passes systemd's signals on: a restart hands over, and a stop drains.
    await host.sh("systemctl restart flotillad");
    const [status] = await waitFor("the new daemon", () => api.status("a.service"));
    expect([status.mainPid]).toEqual(Object.values(first.unit));
    await host.sh("test ! -e /run/stopped; systemctl stop flotillad; test -e /run/stopped");
  },
);
