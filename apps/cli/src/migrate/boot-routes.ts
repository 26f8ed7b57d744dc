// Docker gives a new network no subnet that has a route of the scope link. flotillad keeps such routes for
// its networks, but it starts after Docker. A small service therefore adds them earlier in each boot.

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

/** Makes each boot reserve exactly these networks' subnets. Without systemd, it does nothing. */
export async function reserveAtBoot(networks: readonly SavedNetwork[]): Promise<void> {
  if (!existsSync(SYSTEMD_DIRECTORY)) return;
  const bridges = networks.flatMap(({ pool }) => (pool && !pool.driver ? pool.subnet : []));
  const subnets = [...new Set(bridges)].sort();
  const installed = await readFile(UNIT_FILE, "utf8").catch(() => undefined);

  if (subnets.length > 0) {
    const text = unitText(subnets);
    if (text !== installed) await replaceFile(UNIT_FILE, text, { exactMode: 0o644 });
    await run(["systemctl", "enable", "--quiet", UNIT]);
  } else if (installed !== undefined) {
    await run(["systemctl", "disable", "--quiet", UNIT]);
    await rm(UNIT_FILE);
  }
}

function unitText(subnets: readonly string[]): string {
  const commands = subnets.map(
    (subnet) => `ExecStart=ip route replace unreachable ${subnet} ${ROUTE_OPTIONS}`,
  );
  return `# Written by flotilla migrate from-docker, and removed by to-docker.
[Unit]
Description=Keep Docker's new networks out of the subnets that have moved to Flotilla
Before=docker.service snap.docker.dockerd.service

[Service]
Type=oneshot
${commands.join("\n")}

[Install]
WantedBy=multi-user.target
`;
}
