import type { ServiceSection } from "@flotilla/units";
import type { Sandbox } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import { dynamicUser } from "./dynamic-user.js";
import type { Owner } from "./folders.js";
import { findGroup, findUser } from "./passwd.js";

/** User= and Group= as the runtime takes them. */
export interface UserNames extends Pick<ServiceSection, "user" | "group"> {
  /** The name of a dynamic user, which is not in the user database. */
  readonly userName?: string;
}

/** The user and group of a service's processes. */
export interface Account extends UserNames {
  /** The owner of its files; undefined if neither User= nor Group= is set. */
  readonly owner: Owner | "unknown" | undefined;
}

/** Resolves the account, once for all commands of an activation. */
export async function accountOf(
  service: ServiceSection,
  settings: UnitSettings,
  sandbox: Sandbox,
): Promise<Account> {
  const isDynamic = settings.flag("Service", "DynamicUser");
  const names: UserNames = isDynamic ? await dynamicUser(service, settings, sandbox) : service;
  const { user, group, userName } = names;
  return {
    ...(user !== undefined && { user }),
    ...(group !== undefined && { group }),
    ...(userName !== undefined && { userName }),
    owner: await ownerOf(names, service.rootDirectory),
  };
}

/** Resolves the IDs, using the account files under `root` if there is one. */
async function ownerOf(
  { user, group }: UserNames,
  root: string | undefined,
): Promise<Account["owner"]> {
  if (user === undefined && group === undefined) return undefined;
  const number = /^\d+$/.test(user ?? "0") ? Number(user ?? 0) : undefined;
  const isPlain = number !== undefined && group !== undefined;
  const entry = isPlain || user === undefined ? undefined : await findUser(user, root);
  const uid = number ?? entry?.uid;
  // A numeric user without a passwd entry gets the GID of the same number.
  const gid = group === undefined ? (entry?.gid ?? number) : await findGroup(group, root);
  return uid === undefined || gid === undefined ? "unknown" : { uid, gid };
}
