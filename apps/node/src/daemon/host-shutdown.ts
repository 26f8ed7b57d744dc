import { execFile } from "node:child_process";

/** Short enough to keep a restart well within the handover time if systemd does not answer. */
const SYSTEMCTL_MS = 5_000;

/**
 * Whether this process runs as a systemd service on a host that is shutting down. Service files of the
 * first release send SIGUSR2 in that case too, and stay installed after an upgrade.
 */
export function isHostShuttingDown(): Promise<boolean> {
  if (process.env["INVOCATION_ID"] === undefined) return Promise.resolve(false);
  return new Promise((resolve) => {
    // The exit status is non-zero for every state but "running".
    execFile("systemctl", ["is-system-running"], { timeout: SYSTEMCTL_MS }, (_, state) =>
      resolve(state.trim() === "stopping"),
    );
  });
}
