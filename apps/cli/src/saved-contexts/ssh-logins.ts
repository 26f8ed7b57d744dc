import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { contextsPath } from "@flotilla/client/internal/context";
import type { SshOptions } from "@flotilla/client/ssh";
import type { Environment } from "../options/global-options.js";
import { writePrivateFile } from "./contexts-file.js";

/** The way in which this computer logged in to a machine to set it up. */
export interface Login extends Pick<SshOptions, "username" | "tunnel"> {
  /** `HOST[:PORT]` as it was typed, so that the same SSH configuration applies. */
  readonly address: string;
  /** The ID of the machine's cluster. */
  readonly cluster?: string;
  readonly dataDirectory?: string;
  /** False if the set-up has never found a firewall in use there. The stored name covers firewalld too. */
  readonly hasUfw?: boolean;
  /** The addresses that the machine has given up. Others may still have firewall rules for them. */
  readonly formerIps?: readonly string[];
  /** The login stays, so that a repeated `machine remove` can delete the machine's rules. */
  readonly isRemoved?: boolean;
}

/** Whether a machine's server may have firewall rules of the set-up. A login that was saved without `hasUfw` may. */
export function mayHaveRules(login: Login | undefined): login is Login {
  return login !== undefined && login.hasUfw !== false;
}

/** The logins are a file of their own, because a change of the contexts drops unknown fields. */
function loginsPath(environment: Environment): string {
  return join(dirname(contextsPath(environment)), "logins.json");
}

/** Returns the saved logins by machine ID. They only save typing, so a damaged file counts as empty. */
export function readLogins(environment: Environment): Readonly<Record<string, Login>> {
  try {
    return { ...JSON.parse(readFileSync(loginsPath(environment), "utf8")) };
  } catch {
    return {};
  }
}

/** Returns the settings of tunnels through up to three other machines of the cluster that `tunnel` is in. */
export function otherGates(
  environment: Environment,
  tunnel: string | undefined,
  given: SshOptions,
): SshOptions[] {
  const logins = Object.values(readLogins(environment)).filter((login) => !login.tunnel);
  const own = logins.findLast(({ address }) => address === tunnel);
  return logins
    .filter(({ address, cluster }) => address !== tunnel && cluster && cluster === own?.cluster)
    .filter(({ isRemoved }) => !isRemoved)
    .slice(0, 3)
    .map(({ address, username }) => ({ ...(username && { username }), ...given, tunnel: address }));
}

/** Saves the login of a machine. */
export function saveLogin(environment: Environment, machineId: string, login: Login): void {
  const path = loginsPath(environment);
  const logins = { ...readLogins(environment), [machineId]: login };
  writePrivateFile(path, `${JSON.stringify(logins, null, 2)}\n`);
}
