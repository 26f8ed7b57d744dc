import { readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { NO_SYSTEMD, SystemdHost } from "../../src/cluster/systemd-host.js";
import { FLOTILLAD, waitFor } from "../../src/index.js";
import { Site } from "../membership/machines.js";
import { LONG_LEASES, temporaryDirectory, untilFinished } from "../support.js";
import { doctorNames } from "./support.js";

if (NO_SYSTEMD) console.warn(`skipped: ${NO_SYSTEMD}`);

/** One worker for each service file: written by `join`, shipped in examples/, and of the first release. */
const WORKERS = ["joined", "released", "shipped"];

const INSTALL = String.raw`
repository=$1 flotillad=$2 token=$3
mkdir /run/hidden-bin
mount --bind /usr/local/bin /run/hidden-bin
mount -t tmpfs tmpfs /usr/local/bin
[ ! -e /run/hidden-bin/node ] || ln -s /run/hidden-bin/node /usr/local/bin
printf '#!/bin/sh\nexec "%s" "%s" "$@"\n' "$(command -v node)" "$flotillad" >/usr/local/bin/flotillad
chmod +x /usr/local/bin/flotillad
mkdir /etc/flotilla /tmp/no-systemd
enroll() { flotillad join "$token" --public-ip=127.0.0.1 --machine-ttl=30 "$@"; }

enroll --name=joined --listen-api=127.0.0.1:5001 --data-dir=/var/lib/joined &
joined=$!

enroll --name=shipped --listen-api=127.0.0.1:5002 --system-root=/tmp/no-systemd
cp "$repository/examples/cluster/flotillad.service" /etc/systemd/system/
touch /etc/flotilla/flotillad.env
hostname shipped

enroll --name=released --listen-api=127.0.0.1:5003 --system-root=/tmp/no-systemd --data-dir=/var/lib/released
printf '[Service]\nExecStart=flotillad --data-dir /var/lib/released\nKillMode=process\nKillSignal=SIGUSR2\n' \
  >/etc/systemd/system/flotillad-released.service

wait $joined
systemctl daemon-reload
systemctl start flotillad flotillad-released
`;

it.skipIf(NO_SYSTEMD)(
  "hands over on a restart of the service, and drains on a shutdown",
  async () => {
    const directory = temporaryDirectory();
    const host = untilFinished(await SystemdHost.boot(directory));
    const manager = untilFinished(new Site()).add("manager", {
      prefix: host.networkPrefix,
      flags: ["--name=manager", "--public-ip=127.0.0.1", LONG_LEASES],
    });
    const { api } = manager;
    await manager.init();
    const { token } = await api.membership.createJoinToken({ role: "worker" });
    await host.sh(INSTALL, REPOSITORY, FLOTILLAD, token);
    await waitFor("all machines", async () => (await api.machines()).length === 4);

    // This directory exists only on the systemd host.
    const stopped = basename(directory);
    await host.sh('mkdir "/run/$1"', stopped);
    const stoppedOn = () => readdirSync(join(host.runDirectory, stopped)).sort();
    const content = `[Service]
ExecStart=/bin/sleep 1000
ExecStop=-/usr/bin/touch /run/${stopped}/%H
[X-Flotilla]
Service=web
Port=80%i
`;
    await api.setAvailability(manager.id, { availability: "cordoned" });
    for (const i of [1, 2, 3]) await api.put(`web@${i}.service`, { content, desired: "launched" });
    const running = () =>
      waitFor("three instances", async () => {
        const states = (await api.states()).filter(({ active }) => active === "active");
        return states.length === 3 && states.map(({ machine, mainPid }) => ({ machine, mainPid }));
      });
    const before = await running();
    expect(new Set(before.map(({ machine }) => machine)).size).toBe(3);
    await api.setAvailability(manager.id, { availability: "active" });

    await host.sh("systemctl restart 'flotillad*.service'");
    await manager.sees("voter up", "worker up", "worker up", "worker up");
    for (const [i, { mainPid }] of before.entries()) {
      const status = await waitFor("the new daemon", () => api.status(`web@${i + 1}.service`));
      expect(status).toMatchObject([{ active: "active", mainPid }]);
    }
    expect(await running()).toEqual(before);
    expect(stoppedOn()).toEqual([]);

    await host.shutDown();
    expect(stoppedOn()).toEqual(WORKERS);
    // After a handover, the machines would keep their units and DNS records for a minute.
    for (const name of WORKERS) await doctorNames(api, "machine-down", name);
    expect((await running()).map(({ machine }) => machine)).toEqual(Array(3).fill(manager.id));
    await waitFor("only the manager's endpoints", async () => {
      const { endpoints } = await api.service("web");
      return endpoints.length === 3;
    });
  },
);
