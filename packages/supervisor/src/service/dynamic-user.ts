import { createHash } from "node:crypto";
import { lstat } from "node:fs/promises";
import type { ServiceSection } from "@flotilla/units";
import type { Sandbox } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import type { UserNames } from "./account.js";
import { directoryPaths } from "./directories.js";
import { findUser } from "./passwd.js";

/**
 * The settings that DynamicUser= implies, applied last. Any file that the user left behind would
 * belong to the next user of that UID.
 */
const IMPLIED = {
  NoNewPrivileges: "yes",
  PrivateTmp: "yes",
  ProtectSystem: "strict",
  RestrictSUIDSGID: "yes",
};

/** A service's settings with those that others of them imply (systemd.exec(5)). */
export function withImplied(settings: UnitSettings): UnitSettings {
  if (!settings.flag("Service", "DynamicUser")) return settings;
  const home = settings.last("Service", "ProtectHome") ?? "no";
  const openHome = /^(no|false|off|n|f|0)$/i.test(home);
  return settings.with("Service", { ...IMPLIED, ...(openHome && { ProtectHome: "read-only" }) });
}

/** Returns the user of a DynamicUser= service: an existing one, or one allocated for this run. */
export async function dynamicUser(
  service: ServiceSection,
  settings: UnitSettings,
  sandbox: Sandbox,
): Promise<UserNames> {
  const userName = service.user ?? nameFor(settings.name.name);
  if (await findUser(userName)) return { ...service, user: userName };
  if (!sandbox.lendUser) throw new Error("this runtime does not support dynamic users");
  const owners = directoryPaths(settings).map((path) => lstat(path).then(({ uid }) => uid));
  const uids = (await Promise.allSettled(owners)).flatMap((one) =>
    one.status === "fulfilled" ? [one.value] : [],
  );
  const uid = `${await sandbox.lendUser(userName, uids)}`;
  return { user: uid, group: service.group ?? uid, userName };
}

/** Returns the unit's name if it is a valid user name, or else a hash of it. */
function nameFor(unit: string): string {
  const stem = unit.replace(/\.service$/, "");
  if (/^[a-z_][a-z0-9_-]{0,30}$/i.test(stem)) return stem;
  return `_du${createHash("sha256").update(stem).digest("hex").slice(0, 16)}`;
}
