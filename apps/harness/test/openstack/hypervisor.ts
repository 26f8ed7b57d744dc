import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Hypervisor, StandInServer } from "@flotilla/test-support/openstack";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { FLOTILLAD } from "../../src/index.js";
import type { Machine, Site } from "../membership/machines.js";
import { mustRun } from "./commands.js";

const ADDRESS = "127.0.0.1";
/** Unlike bin/flotilla, it has no flotillad beside it, and so uses the one on PATH. */
const FLOTILLA = join(REPOSITORY, "apps/cli/bin/flotilla.js");

/**
 * Boots each server as an image with Flotilla would: it applies the config drive, here to a scratch
 * root, and starts the daemon. The user data is unchanged.
 */
export class DaemonHypervisor implements Hypervisor {
  /** The guests that were booted, by their server's ID. */
  readonly guests = new Map<string, Machine>();
  readonly #site: Site;

  constructor(site: Site) {
    this.#site = site;
  }

  async boot(server: StandInServer): Promise<string> {
    const guest = await this.#site.local(server.name);
    this.guests.set(server.id, guest);
    // Guests share loopback, so the image gives each its own ports and no container network.
    const flags = guest.flags.filter((flag) => !/^--(data-dir|name)=/.test(flag));
    const command = [process.execPath, FLOTILLAD].map((word) => `'${word}'`).join(" ");
    const files = {
      "bin/flotillad": `#!/bin/sh\nexec ${command} "$@" --public-ip=${ADDRESS} ${flags.join(" ")}\n`,
      "drive/openstack/latest/user_data": server.userData,
      "drive/openstack/latest/meta_data.json": JSON.stringify({ hostname: server.name }),
      "drive/ec2/latest/meta-data.json": JSON.stringify({ "local-ipv4": ADDRESS }),
    };
    const path = (name: string) => join(guest.home, name);
    for (const [name, content] of Object.entries(files)) {
      mkdirSync(dirname(path(name)), { recursive: true });
      writeFileSync(path(name), content, { mode: 0o700 });
    }
    await mustRun(
      process.execPath,
      [
        FLOTILLA,
        "cloud-config",
        "apply",
        `--config-drive=${path("drive")}`,
        `--root=${path("root")}`,
      ],
      { ...guest.env, PATH: `${path("bin")}:${process.env["PATH"]}` },
    );
    symlinkSync(path("root/var/lib/flotilla"), guest.data);
    guest.start("--network=false");
    return ADDRESS;
  }

  async destroy(server: StandInServer): Promise<void> {
    await this.guests.get(server.id)?.stop();
  }
}
