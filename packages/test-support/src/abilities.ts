// What this process may do. Each ability is tried, because root in an unprivileged container lacks most of them.
import { type SpawnSyncOptions, spawnSync } from "node:child_process";

function succeeds(script: string, options: SpawnSyncOptions = {}): boolean {
  return spawnSync("/bin/sh", ["-c", script], { cwd: "/", ...options }).status === 0;
}

const otherUser = process.getuid?.() === 65_534 ? 65_533 : 65_534;

/** It can run programs as other users, and give files to them. */
export const canChangeUser: boolean = succeeds("true", { uid: otherUser, gid: otherUser });

/** It can create namespaces, and mount file systems. */
export const canMount: boolean = succeeds("unshare --mount mount -t tmpfs probe /proc");

/** It can create control groups. */
export const canCreateCgroups: boolean = succeeds(`
  for tree in $(awk '$3 ~ /^cgroup2?$/ { print $2 }' /proc/self/mounts); do
    mkdir "$tree/flotilla-probe-$$" && rmdir "$tree/flotilla-probe-$$" && exit 0
  done
  exit 1`);

/** It can create files in /run. */
export const canWriteToRun: boolean = succeeds("test -w /run");
