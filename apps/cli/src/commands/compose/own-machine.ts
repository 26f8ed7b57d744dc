import type { Context } from "../../context.js";

/** Returns the ID of the cluster's machine that this command runs on, if it runs on one. */
export async function ownMachine({ api, isLocal }: Context): Promise<string | undefined> {
  return isLocal ? (await api.cluster()).machine : undefined;
}
