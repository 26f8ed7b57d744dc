// Docker gives a new network no subnet that has a route of the scope link. flotillad keeps such routes for
// its networks, but it starts after Docker. A small service therefore adds them earlier in each boot.
// It also creates Docker's default bridge, because many use its address, usually 172.17.0.1, for the host. Docker
// takes that bridge over as it does after its own restart. The address on any other link would make it choose another.

import { existsSync } from "node:fs";
import { readFile, rm } from "node:fs/promises";
import { replaceFile } from "@flotilla/internal/node";
import { run } from "@flotilla/internal/tree-copy";
import type { SavedNetwork } from "./plan/networks.js";

const UNIT = "flotilla-subnets.service";
const UNIT_FILE = `/etc/systemd/system/${UNIT}`;
/** It exists if systemd has booted the server; see sd_booted(3). */
const SYSTEMD_DIRECTORY = "/run/systemd/system";
/** These are the options of flotillad's own reservations, so it takes the routes over. */
const ROUTE_OPTIONS = "proto 210 scope link metric 65535";
const BRIDGE = "docker0";

/**
 * Makes each boot reserve exactly these networks' subnets, and with `keepsGateway` restore the present address of
 * Docker's default bridge. Without systemd, it does nothing.
 */
export async function reserveAtBoot(
  networks: readonly SavedNetwork[],
  keepsGateway: boolean,
): Promise<void> {
  if (!existsSync(SYSTEMD_DIRECTORY)) return;
  const bridges = networks.flatMap(({ pool }) => (pool && !pool.driver ? pool.subnet : []));
  const subnets = [...new Set(bridges)].sort();
  const commands = [
    ...subnets.map((subnet) => `ip route replace unreachable ${subnet} ${ROUTE_OPTIONS}`),
    ...(keepsGateway ? await bridgeCommands() : []),
  ];
  const installed = await readFile(UNIT_FILE, "utf8").catch(() => undefined);

  if (commands.length > 0) {
    const text = unitText(commands);
    if (text !== installed) await replaceFile(UNIT_FILE, text, { exactMode: 0o644 });
    await run(["systemctl", "enable", "--quiet", UNIT]);
  } else if (installed !== undefined) {
    await run(["systemctl", "disable", "--quiet", UNIT]);
    await rm(UNIT_FILE);
  }
}

/** Returns the commands that create Docker's default bridge as it is now, if there is one. */
async function bridgeCommands(): Promise<string[]> {
  const shown = await run(["ip", "-4", "-oneline", "address", "show", "dev", BRIDGE], {
    accepted: [0, 1],
  });
  const [, address] = / inet ([\d./]+)/.exec(shown.toString()) ?? [];
  if (address === undefined) return [];
  // Without an address of its own, a bridge changes its MAC address as containers come and go.
  const bytes = address.split(/[./]/, 4).map((byte) => Number(byte).toString(16).padStart(2, "0"));
  return [
    // The dash ignores the failure if the bridge exists.
    `-ip link add name ${BRIDGE} address 02:42:${bytes.join(":")} type bridge`,
    `ip address replace ${address} broadcast + dev ${BRIDGE}`,
    `ip link set ${BRIDGE} up`,
  ];
}

function unitText(commands: readonly string[]): string {
  return `# Written by flotilla migrate from-docker, and removed by to-docker.
[Unit]
Description=Keep the subnets that have moved to Flotilla, and the address of Docker's bridge
Before=docker.service snap.docker.dockerd.service

[Service]
Type=oneshot
${commands.map((command) => `ExecStart=${command}`).join("\n")}

[Install]
WantedBy=multi-user.target
`;
}
