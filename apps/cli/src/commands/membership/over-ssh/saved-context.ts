import { type Client, createClient } from "@flotilla/client";
import {
  endpointsOf,
  type NamedContext,
  readContexts,
  readCredentials,
} from "@flotilla/client/internal/context";
import type { SshOptions } from "@flotilla/client/ssh";
import { throughTunnel } from "@flotilla/client/ssh";
import { messageOf } from "@flotilla/internal";
import { CliError } from "../../../errors.js";
import type { Environment } from "../../../options/global-options.js";
import { deleteStoredFiles } from "../../../saved-contexts/context-bundle.js";
import { writeContexts } from "../../../saved-contexts/contexts-file.js";
import type { Server } from "./server.js";

const REQUEST_MS = 10_000;

/** Returns a client for a context. */
export function clientOf(context: NamedContext, ssh: SshOptions): Client {
  const { endpoint, tunnel, sshUsername: username } = context;
  const { tunnel: _, ...direct } = ssh;
  return createClient({
    endpoints: endpointsOf(endpoint),
    timeoutMs: REQUEST_MS,
    ...readCredentials(context),
    ...throughTunnel({ ...direct, ...(tunnel && { tunnel }), ...(username && { username }) }),
  });
}

/** Returns why a context cannot administer its cluster, or undefined if it can. */
export async function problemOf(
  context: NamedContext,
  ssh: SshOptions,
): Promise<string | undefined> {
  try {
    await clientOf(context, ssh).membership.joinTokens();
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/** Returns a context that works: the given one, or else the same through an SSH tunnel to the server. */
export async function reachable(
  context: NamedContext,
  { address, username }: Server,
  ssh: SshOptions,
): Promise<NamedContext> {
  const problem = await problemOf(context, ssh);
  if (problem === undefined) return context;
  const tunnelled = {
    ...context,
    tunnel: ssh.tunnel ?? address,
    ...(username && { sshUsername: username }),
  };
  const tunnelProblem = await problemOf(tunnelled, ssh);
  if (tunnelProblem === undefined) return tunnelled;
  throw new CliError(`the cluster runs, but this computer cannot reach ${context.endpoint}`, {
    details: [`directly: ${problem}`, `through SSH: ${tunnelProblem}`],
    hint: "allow that TCP port, or forwarding in sshd, then repeat the command",
  });
}

/** Returns `name`, with a number appended if a context has it. */
export function freeName(environment: Environment, name: string): string {
  const { contexts } = readContexts(environment);
  let free = name;
  for (let number = 2; Object.hasOwn(contexts, free); number++) free = `${name}-${number}`;
  return free;
}

/** Saves a context, and makes it the current one. */
export function useContext(environment: Environment, name: string, context: NamedContext): void {
  const { contexts } = readContexts(environment);
  const changed = { ...contexts, [name]: context };
  writeContexts(environment, { current: name, contexts: changed });
  deleteStoredFiles(environment, contexts[name] ?? {}, changed);
}

/** Adds the managers to the contexts that reach one of them, so that these survive its loss. */
export function addEndpoints(
  environment: Environment,
  caFile: string | undefined,
  managers: readonly string[],
  formerIp: string | undefined,
): void {
  const all = readContexts(environment);
  for (const [name, context] of Object.entries(all.contexts)) {
    const known = context.endpoint?.split(",") ?? [];
    if (context.caFile !== caFile || !known.some((url) => managers.includes(url))) continue;
    const kept = known.filter((url) => !url.startsWith(`https://${formerIp}:`));
    const endpoint = [...new Set([...kept, ...managers])].join();
    const latest = readContexts(environment);
    const contexts = { ...latest.contexts, [name]: { ...context, endpoint } };
    writeContexts(environment, { ...latest, contexts });
  }
}
