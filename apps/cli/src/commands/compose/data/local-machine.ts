import { stat } from "node:fs/promises";
import { networkInterfaces } from "node:os";
import { ClientError, type MachineInfo } from "@flotilla/client";
import type { Context } from "../../../context.js";
import { isWindowsPath } from "../../../windows.js";

/**
 * Returns the machine of the cluster that this command runs on, if it can use `directory` in place. An
 * address may belong to another network too, so the machine must confirm that it has that directory.
 */
export async function localMachine(
  { api, hasSocket }: Context,
  machines: readonly MachineInfo[],
  directory: string,
): Promise<MachineInfo | undefined> {
  const addresses = Object.values(networkInterfaces()).flatMap((all = []) =>
    all.map(({ address }) => address),
  );
  const near = machines.filter(({ ip }) => addresses.includes(ip));
  // Windows can share a machine's address through WSL, but not its paths.
  if (isWindowsPath(directory)) return undefined;
  if (directory === "/" || (!hasSocket && near.length === 0)) return undefined;
  // Several machines share a computer in a trial cluster.
  const { machine: responding } = await api.cluster();
  const first = (hasSocket ? machines : near).filter(({ id }) => id === responding);
  const { dev, ino } = await stat(directory, { bigint: true });
  for (const machine of new Set([...first, ...near])) {
    const found = await api.volumes
      .identify({ machine: machine.id, path: directory })
      .catch((error: unknown) => {
        // A limited caller gets no paths, and a machine may have gone down.
        if (!ClientError.is(error) || (error.status !== 404 && error.status !== 403)) throw error;
      });
    if (found?.identity === `${dev}:${ino}`) return machine;
  }
  return undefined;
}
