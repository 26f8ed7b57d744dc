import { spawn } from "node:child_process";
import { once } from "node:events";

/** The signals that control a daemon. */
export const FORWARDED_SIGNALS = ["SIGTERM", "SIGINT", "SIGHUP", "SIGUSR1", "SIGUSR2"] as const;

/** Runs the launcher in the foreground, and returns its exit code. Node cannot replace its process. */
export async function runLauncher([program = "", ...args]: readonly string[]): Promise<number> {
  // In its own session, it gets a terminal's Ctrl-C only once.
  const child = spawn(program, args, {
    stdio: ["ignore", "inherit", "inherit"],
    detached: true,
    env: { ...process.env, FLOTILLAD_FOREGROUND: "1" },
  });
  for (const signal of FORWARDED_SIGNALS) process.on(signal, () => child.kill(signal));
  const [code] = (await once(child, "exit")) as [number | null];
  return code ?? 1;
}
