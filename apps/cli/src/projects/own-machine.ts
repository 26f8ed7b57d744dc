import { localMachine } from "@flotilla/deploy/internal/light";
import type { Context } from "../command-context.js";

/** Returns the ID of the machine that this command runs on, if it is one of the cluster's. */
export async function ownMachine(context: Context): Promise<string | undefined> {
  const { api, isLocal } = context;
  if (isLocal) return (await api.cluster()).machine;
  // Any directory but the root tells whether a machine has this computer's files.
  const directory = process.cwd() === "/" ? "/etc" : process.cwd();
  return (await localMachine(api, await api.machines(), directory))?.id;
}
