import { statfs } from "node:fs/promises";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { Result } from "./schedule.js";
import type { Settings } from "./settings.js";

/** The `f_type` of NFS, SMB, CIFS, SMB2, Ceph, 9P, AFS, Lustre, and FUSE, which sshfs and virtiofs use. */
const NETWORK_TYPES = new Set([
  0x6969, 0x517b, 0xff534d42, 0xfe534d42, 0xc36400, 0x1021997, 0x6b414653, 0xbd00bd0, 0x65735546,
]);
const LOOPBACK = /^(?:localhost|127(?:\.\d+){3}|::1)$/;

/** Tells whether a location is a path that this machine has mounted from elsewhere. */
export async function isNetworkMount(location: string): Promise<boolean> {
  if (!location.startsWith("/")) return false;
  const info = await statfs(location).catch(() => undefined);
  return info !== undefined && NETWORK_TYPES.has(info.type >>> 0);
}

/**
 * Tells whether the repository is on the machine that has an item, so that both would be lost together.
 * A path counts as the machine's own unless the machine has reported otherwise.
 */
export function isOnMachine(
  view: ClusterView,
  { repository, remoteOn = [] }: Pick<Settings, "repository" | "remoteOn">,
  machine: string,
  last?: Result["last"],
): boolean {
  if (repository.startsWith("/")) return !last?.isRemote && !remoteOn.includes(machine);
  const host = hostOf(repository);
  if (host === undefined) return false;
  const { name, ip } =
    view.machines.get(machine)?.value ?? view.records.roster.get(machine)?.value ?? {};
  return LOOPBACK.test(host) || host === ip || host === name?.toLowerCase();
}

/** Returns the server of an `sftp:`, `rest:` or `s3:` location. */
export function hostOf(location: string): string | undefined {
  const match = /^(?:sftp|rest|s3):(?:[a-z]*:?\/\/)?(?:[^/]*@)?(?:\[([^\]]+)\]|([^:/]+))/.exec(
    location,
  );
  return (match?.[1] ?? match?.[2])?.toLowerCase();
}

/** The fix for a repository that {@link isOnMachine}. */
export const ELSEWHERE_HINT =
  "to store them elsewhere, run flotilla backup configure sftp:USER@HOST:/PATH";
