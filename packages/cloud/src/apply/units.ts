import { isNetworkFile } from "../config/units.js";
import type { PlannedUnit } from "../plan.js";
import { unitPath } from "./system-files.js";
import { once, type Target } from "./target.js";

/** Below /run, so that commands run again at the next boot, as they do on CoreOS. */
const STAMPS = "/run/flotilla-cloud-config";

/** Masks and enables units whose files are written, then runs their commands in order. */
export async function applyUnits(target: Target, units: readonly PlannedUnit[]): Promise<void> {
  const { root, host, live, changed } = target;
  const offline = live ? [] : [`--root=${root.directory}`];
  const systemctl = (...args: string[]): Promise<string> =>
    host.run({ argv: ["systemctl", ...offline, ...args] });
  for (const unit of units) {
    if (unit.mask && root.link(unitPath(unit), "/dev/null")) changed(`masked ${unit.name}`);
  }
  const services = units.filter(({ name }) => !isNetworkFile(name));
  for (const { name, runtime } of services.filter(({ enable }) => enable)) {
    // is-enabled fails for a disabled unit. A static one has nothing to enable.
    const state = await systemctl("is-enabled", "--", name).catch(() => "disabled");
    if (["enabled", "static", runtime && "enabled-runtime"].includes(state.trim())) continue;
    await systemctl("enable", ...(runtime ? ["--runtime"] : []), "--", name);
    changed(`enabled ${name}`);
  }
  if (!live || units.length === 0) return;

  await once(target, `${STAMPS}/reload`, units, async () => {
    await systemctl("daemon-reload");
  });
  const networks = units.filter(({ name }) => isNetworkFile(name));
  if (networks.length > 0) {
    await once(target, `${STAMPS}/network`, networks, async () => {
      await systemctl("restart", "systemd-networkd.service");
      changed("ran systemctl restart systemd-networkd.service");
    });
  }
  const seen = new Map<string, number>();
  for (const { name, command } of services) {
    if (command === undefined) continue;
    const count = (seen.get(name) ?? 0) + 1;
    seen.set(name, count);
    const entries = services.filter((unit) => unit.name === name);
    await once(target, `${STAMPS}/${count}/${name}`, entries, async () => {
      await systemctl(command, "--", name);
      changed(`ran systemctl ${command} ${name}`);
    });
  }
}
