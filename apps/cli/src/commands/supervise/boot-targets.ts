import { BUILTIN_TARGETS } from "@flotilla/units/internal";

/** The boot target, which pulls in all other units. */
export const DEFAULT_TARGET = "default.target";

/**
 * The dependencies of the well-known targets, as in systemd's unit files. Unlisted targets have
 * none.
 */
const DEPENDENCIES: Readonly<Record<string, readonly string[]>> = {
  "basic.target": [
    "Requires=sysinit.target",
    "Wants=sockets.target timers.target paths.target slices.target",
    "After=sysinit.target sockets.target paths.target slices.target",
  ],
  [DEFAULT_TARGET]: ["Requires=graphical.target", "After=graphical.target"],
  "graphical.target": ["Requires=multi-user.target", "After=multi-user.target"],
  "local-fs.target": ["DefaultDependencies=no", "After=local-fs-pre.target"],
  "multi-user.target": [
    "Requires=basic.target",
    "Wants=getty.target remote-fs.target",
    "After=basic.target",
  ],
  "network.target": ["After=network-pre.target"],
  "network-online.target": ["After=network.target"],
  "remote-fs.target": ["DefaultDependencies=no", "After=remote-fs-pre.target"],
  "sysinit.target": [
    "Wants=local-fs.target swap.target cryptsetup.target",
    "After=local-fs.target swap.target",
  ],
  "time-sync.target": ["Wants=time-set.target", "After=time-set.target"],
  "timers.target": ["DefaultDependencies=no"],
};

/** Returns the unit files of the well-known targets, ordered by dependencies as in bootup(7). */
export function bootTargets(): Map<string, string> {
  const text = (name: string): string => ["[Unit]", ...(DEPENDENCIES[name] ?? []), ""].join("\n");
  return new Map([...BUILTIN_TARGETS].map((name) => [name, text(name)]));
}
