import type { PlannedUser } from "../plan.js";
import type { Owner, Root } from "./root.js";
import type { Target } from "./target.js";

/** Returns the fields of a line of /etc/passwd, /etc/group or /etc/shadow. */
function entry(root: Root, file: string, name: string): string[] | undefined {
  const lines = root.read(`/etc/${file}`).split("\n");
  return lines.find((line) => line.startsWith(`${name}:`))?.split(":");
}

function groupsOf({ groups, primaryGroup }: PlannedUser): readonly string[] {
  return primaryGroup === undefined ? groups : [...groups, primaryGroup];
}

/** Resolves `USER[:GROUP]`. The default group is the user's primary group. */
export function resolveOwner(root: Root, owner: string): Owner {
  const [user = "", group] = owner.split(":");
  const [, , uid = user, primary = "0"] = entry(root, "passwd", user) ?? [];
  const gid = group === undefined ? primary : (entry(root, "group", group)?.[2] ?? group);
  return { uid: Number(uid), gid: Number(gid) };
}

/** Throws unless the owner exists once `users` are created. */
export function checkOwner(root: Root, owner: string, users: readonly PlannedUser[]): void {
  const [user = "", group] = owner.split(":");
  const exists = (file: string, name: string): boolean =>
    /^\d{1,9}$/.test(name) || entry(root, file, name) !== undefined;
  if (!exists("passwd", user) && !users.some(({ name }) => name === user)) {
    throw new Error(`the user ${user} does not exist`);
  }
  if (group === undefined || exists("group", group)) return;
  const createsGroup = (each: PlannedUser): boolean =>
    groupsOf(each).includes(group) ||
    (each.name === group && !each.noUserGroup && !each.primaryGroup && !exists("passwd", group));
  if (!users.some(createsGroup)) throw new Error(`the group ${group} does not exist`);
}

/**
 * Returns the user's `.ssh` directory. Throws if it or the key file is a link: the user controls
 * both, and could otherwise make root read or write another file.
 */
export function sshDirectoryOf(root: Root, user: PlannedUser): string {
  const home = entry(root, "passwd", user.name)?.[5] ?? user.home ?? `/home/${user.name}`;
  const directory = `${home}/.ssh`;
  if (root.stat(directory)?.isDirectory() === false) {
    throw new Error(`${directory} is not a directory`);
  }
  if (root.stat(`${directory}/authorized_keys`)?.isFile() === false) {
    throw new Error(`${directory}/authorized_keys is not a regular file`);
  }
  return directory;
}

/** Creates the user and its groups if they are missing, and adds what an existing user lacks. */
export async function applyUser(target: Target, user: PlannedUser): Promise<void> {
  const { root, host, changed } = target;
  const { name, passwordHash } = user;
  const inRoot = root.directory === "/" ? [] : ["--root", root.directory];
  for (const group of groupsOf(user)) {
    if (entry(root, "group", group) !== undefined) continue;
    await host.run({ argv: ["groupadd", ...inRoot, group] });
    changed(`created the group ${group}`);
  }
  if (entry(root, "passwd", name) === undefined) {
    await host.run({ argv: ["useradd", ...inRoot, ...useraddFlags(root, user), name] });
    changed(`created the user ${name}`);
  }
  for (const group of user.groups) {
    if (entry(root, "group", group)?.[3]?.split(",").includes(name)) continue;
    await host.run({ argv: ["usermod", ...inRoot, "--append", "--groups", group, name] });
    changed(`added ${name} to the group ${group}`);
  }
  if (passwordHash !== undefined && entry(root, "shadow", name)?.[1] !== passwordHash) {
    const input = `${name}:${passwordHash}\n`;
    await host.run({ argv: ["chpasswd", ...inRoot, "--encrypted"], input });
    changed(`set the password of ${name}`);
  }
  if (user.sshKeys.length > 0) addKeys(target, user);
}

function useraddFlags(root: Root, user: PlannedUser): string[] {
  // useradd refuses to create the user's own group if it exists.
  const hasOwnGroup = !user.noUserGroup && entry(root, "group", user.name) !== undefined;
  const group = user.primaryGroup ?? (hasOwnGroup ? user.name : undefined);
  return [
    // Unlike the default "!", this does not make sshd treat the account as locked.
    "--password=*",
    user.noCreateHome ? "--no-create-home" : "--create-home",
    group ? `--gid=${group}` : user.noUserGroup ? "--no-user-group" : "--user-group",
    user.gecos && `--comment=${user.gecos}`,
    user.home && `--home-dir=${user.home}`,
    user.shell && `--shell=${user.shell}`,
    user.system && "--system",
    user.noLogInit && "--no-log-init",
  ].flatMap((flag) => flag || []);
}

function addKeys({ root, changed }: Target, user: PlannedUser): void {
  const directory = sshDirectoryOf(root, user);
  const path = `${directory}/authorized_keys`;
  const old = root.read(path).trimEnd();
  const present = new Set(old.split("\n").map((line) => line.trim()));
  const missing = [...new Set(user.sshKeys)].filter((key) => !present.has(key));
  if (missing.length === 0) return;
  const owner = resolveOwner(root, user.name);
  root.createPrivateDirectory(directory, owner);
  root.write(path, `${[old, ...missing].filter(Boolean).join("\n")}\n`, 0o600, owner);
  changed(`added SSH keys to ${path}`);
}
