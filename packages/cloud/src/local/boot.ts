import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import GUEST from "./boot-guest.sh?raw";
import HOST from "./boot-host.sh?raw";
import INIT from "./boot-init.sh?raw";

/*
 * A server is three nested shells. Values reach them as variables and arguments, never as syntax.
 * Their standard input is the server's FIFO: the server runs while that has a reader, and a line
 * powers it off. So no process ID is stored, and none can be stale after a reboot of the host.
 */

/** The argument of {@link powerOn}. */
export interface Boot {
  /** The server's directory. */
  readonly path: string;
  readonly name: string;
  /** The last part of its address. */
  readonly number: number;
  readonly network: string;
  readonly bridge: string;
  /** A file that serializes changes of the bridge. */
  readonly lock: string;
  /** Runs on the server with the file `join-token` as its input. It may be empty. */
  readonly command: readonly string[];
  readonly commandPrefix: readonly string[];
  readonly searchPath: string;
}

/** Starts a server whose FIFO exists. It does not depend on this process. */
export async function powerOn(boot: Boot): Promise<void> {
  const { path, name, number, network, bridge, lock, command, commandPrefix, searchPath } = boot;
  const [program = "", ...args] = [...commandPrefix, "sh", "-c", HOST, name, ...command];
  const mac = network.split(".").map((part) => Number(part).toString(16).padStart(2, "0"));
  const log = await open(join(path, "console.log"), "a");
  const power = await open(join(path, "power"), "r+");
  try {
    const child = spawn(program, args, {
      cwd: path,
      detached: true,
      stdio: [power.fd, log.fd, log.fd],
      env: {
        PATH: searchPath,
        GUEST,
        INIT,
        NAME: name,
        NUMBER: String(number),
        NETWORK: network,
        MAC: `02:f1:${mac.join(":")}`,
        BRIDGE: bridge,
        PORT: `${bridge}-${number}`,
        LOCK: lock,
      },
    });
    child.unref();
    await once(child, "spawn");
  } finally {
    await Promise.all([log.close(), power.close()]);
  }
}

/** Returns whether the server runs. With `powerOff`, it also tells it to stop. */
export async function isPowered(path: string, powerOff = false): Promise<boolean> {
  try {
    const power = await open(join(path, "power"), constants.O_WRONLY | constants.O_NONBLOCK);
    await (powerOff ? power.write("\n") : Promise.resolve()).finally(() => power.close());
    return true;
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    if (["ENXIO", "ENOENT", "EPIPE"].includes(code)) return false;
    throw error;
  }
}
