import type { PlannedUser } from "../plan.js";
import type { Field } from "./field.js";

const NAME = /^[A-Za-z_][\w.-]{0,31}$/;
const NAME_RULE = "a name of at most 32 letters, digits, dots, dashes and underscores";
const PASSWD_FIELD = /^[^:\p{Cc}]*$/u;
const PATH = /^\/[^:\p{Cc}]*$/u;

/** Whether the text is one line of authorized_keys: options, a key type, base64 and a comment. */
export function isSshKey(text: string): boolean {
  return !/[\r\n\0]/.test(text) && /(^|\s)(ssh|ecdsa|sk)-[\w@.-]+\s+AAAA[\w+/]+=*(\s|$)/.test(text);
}

/** Reads `users`, and adds the keys of `ssh_authorized_keys` and of the metadata to `core`. */
export function readUsers(list: Field, keys: Field, moreKeys: readonly string[]): PlannedUser[] {
  const users = new Map<string, PlannedUser>();
  for (const item of list.list()) {
    const user = readUser(item);
    if (user === undefined) continue;
    if (users.has(user.name)) item.error(`the user ${user.name} is given twice`);
    users.set(user.name, user);
  }
  const coreKeys = [...readKeys(keys), ...moreKeys];
  if (coreKeys.length > 0) {
    const core = users.get("core") ?? { name: "core", groups: [], sshKeys: [] };
    users.set("core", { ...core, sshKeys: [...core.sshKeys, ...coreKeys] });
  }
  return [...users.values()];
}

function readUser(item: Field): PlannedUser | undefined {
  if (!item.isMapping) return item.error("must be a mapping with a name");
  const user = item.keys([
    "name",
    "passwd",
    "ssh_authorized_keys",
    "groups",
    "primary_group",
    "gecos",
    "homedir",
    "shell",
    "system",
    "no_create_home",
    "no_user_group",
    "no_log_init",
  ]);
  const name = user.name.required().matching(NAME, NAME_RULE);
  const rest = {
    passwordHash: user.passwd.matching(/^[^:\s\p{Cc}]+$/u, "a hash, as from openssl passwd -6"),
    sshKeys: readKeys(user.ssh_authorized_keys),
    groups: user.groups.list().flatMap((group) => group.matching(NAME, NAME_RULE) ?? []),
    primaryGroup: user.primary_group.matching(NAME, NAME_RULE),
    gecos: user.gecos.matching(PASSWD_FIELD, 'one line without ":"'),
    home: user.homedir.matching(PATH, 'an absolute path without ":"'),
    shell: user.shell.matching(PATH, 'an absolute path without ":"'),
    system: user.system.flag(),
    noCreateHome: user.no_create_home.flag(),
    noUserGroup: user.no_user_group.flag(),
    noLogInit: user.no_log_init.flag(),
  };
  return name === undefined ? undefined : { name, ...rest };
}

function readKeys(list: Field): string[] {
  return list.list().flatMap((item) => {
    const key = item.text()?.trim();
    if (key === undefined || isSshKey(key)) return key ?? [];
    return item.error("is not an SSH public key", "paste the one line of a .pub file") ?? [];
  });
}
