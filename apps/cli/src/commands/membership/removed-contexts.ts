// Keeps this computer's contexts working after `machine remove`.

import type { MemberInfo } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { type NamedContext, readContexts } from "@flotilla/client/internal/context";
import type { Context } from "../../command-context.js";
import type { Environment } from "../../options/global-options.js";
import { writeContexts } from "../../saved-contexts/contexts-file.js";
import { type Login, readLogins, saveLogin } from "../../saved-contexts/ssh-logins.js";

/** The machines of one `machine remove`. */
export interface Removal {
  readonly removed: readonly MemberInfo[];
  /** The machines that stay in the cluster. */
  readonly remaining: readonly MemberInfo[];
}

/**
 * Takes removed machines out of the contexts' endpoints and tunnels. A tunnel through such a server
 * still opens, but leads nowhere once the firewalls of the others refuse it.
 */
export function updateContexts(
  { files, note, warn }: Pick<Context, "files" | "note" | "warn">,
  environment: Environment,
  { removed, remaining }: Removal,
): void {
  const logins = readLogins(environment);
  const loginsOf = (machines: readonly MemberInfo[]): Login[] =>
    machines.flatMap(({ id }) => logins[id] ?? []);
  for (const { id } of removed) {
    const login = logins[id];
    if (login !== undefined) saveLogin(environment, id, { ...login, isRemoved: true });
  }
  const isOn = (machines: readonly MemberInfo[], tunnel: string | undefined): boolean =>
    loginsOf(machines).some(({ address }) => address === tunnel);
  const upFirst = remaining.toSorted((a, b) => Number(b.state === "up") - Number(a.state === "up"));
  const gate = loginsOf(upFirst).find((login) => login.tunnel === undefined);
  const apis = [...removed, ...remaining].map(({ api }) => api);

  const saved = readContexts(environment);
  const changed: Record<string, NamedContext> = {};
  for (const [name, context] of Object.entries(saved.contexts)) {
    const endpoints = context.endpoint?.split(",") ?? [];
    if (!endpoints.some((url) => apis.includes(url))) continue;
    const hasLostGate = isOn(removed, context.tunnel) && !isOn(remaining, context.tunnel);
    // Another cluster can have the same private addresses.
    if (!hasLostGate && context.caFile !== files.caFile) continue;
    let next = { ...context, endpoint: endpointsAfter(endpoints, { removed, remaining }).join() };
    if (hasLostGate && gate !== undefined) {
      const { sshUsername: _, ...rest } = next;
      const { address, username } = gate;
      next = { ...rest, tunnel: address, ...(username && { sshUsername: username }) };
      note(`The context ${name} now connects through ${address}.`);
    } else if (hasLostGate) {
      warn(
        harmless(
          `warning: the context ${name} connects through a removed machine\n` +
            `  hint: choose another with flotilla context set ${name} --tunnel HOST`,
        ),
      );
    }
    if (next.endpoint !== context.endpoint || next.tunnel !== context.tunnel) changed[name] = next;
  }
  if (Object.keys(changed).length === 0) return;
  writeContexts(environment, { ...saved, contexts: { ...saved.contexts, ...changed } });
}

/** Replaces the removed machines' endpoints with those of the managers that remain. */
function endpointsAfter(
  endpoints: readonly string[],
  { removed, remaining }: Removal,
): readonly string[] {
  const managers = remaining.filter(({ role }) => role === "manager").map(({ api }) => api);
  const kept = endpoints.filter((url) => !removed.some(({ api }) => api === url));
  const isAffected = kept.length < endpoints.length && managers.length > 0;
  return isAffected ? [...new Set([...kept, ...managers])] : endpoints;
}
