import { stat } from "node:fs/promises";
import { networkInterfaces } from "node:os";
import { markPromiseAsHandled } from "node:util";
import { type Client, ClientError, type MachineInfo } from "@flotilla/client";
import { isWindowsPath } from "@flotilla/internal/node";

/**
 * Returns the machine of the cluster that this command runs on, if it can use `directory` in place. An
 * address may belong to another network too, so the machine must confirm that it has that directory.
 */
export async function localMachine(
  api: Client,
  machines: readonly MachineInfo[],
  directory: string,
): Promise<MachineInfo | undefined> {
  const addresses = Object.values(networkInterfaces()).flatMap((all = []) =>
    all.map(({ address }) => address),
  );
  const near = machines.filter(({ ip }) => addresses.includes(ip));
  // Windows can share a machine's address through WSL, but not its paths.
  if (isWindowsPath(directory)) return undefined;
  if (directory === "/" || (!api.hasLocalSocket && near.length === 0)) return undefined;

  const { dev, ino } = await stat(directory, { bigint: true });
  const identify = ({ id }: MachineInfo): Promise<string | undefined> =>
    identityOn(api, id, directory);
  const identities = new Map(near.map((machine) => [machine, identify(machine)]));
  for (const identity of identities.values()) markPromiseAsHandled(identity);

  // Several machines share a computer in a trial cluster. The one that responds comes first.
  const { machine: responding } = await api.cluster();
  const first = (api.hasLocalSocket ? machines : near).filter(({ id }) => id === responding);
  for (const machine of new Set([...first, ...near])) {
    const identity = await (identities.get(machine) ?? identify(machine));
    if (identity === `${dev}:${ino}`) return machine;
  }
  return undefined;
}

/** Returns the device and inode that a path has on a machine. */
async function identityOn(api: Client, machine: string, path: string): Promise<string | undefined> {
  try {
    const { identity } = await api.volumes.identify({ machine, path });
    return identity;
  } catch (error) {
    // A limited caller gets no paths, and a machine may have gone down.
    if (ClientError.is(error) && (error.status === 404 || error.status === 403)) return undefined;
    throw error;
  }
}
