import { rmSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { FLOTILLA } from "../cluster/executables.js";
import { RealProcess } from "../process/real-process.js";

/** Runs `flotilla dashboard` against the demo's machines. The caller ends `command`. */
export function startDashboard(
  endpoints: readonly string[],
  directory: string,
): { readonly command: RealProcess; readonly url: Promise<string> } {
  const log = join(directory, "dashboard.log");
  rmSync(log, { force: true });
  const command = new RealProcess({
    command: process.execPath,
    args: [FLOTILLA, "dashboard", "--no-open"],
    env: { FLOTILLA_ENDPOINT: endpoints.join(",") },
    log,
  });
  const url = waitFor("the dashboard's link", () => {
    const link = /^Dashboard: (\S+)$/m.exec(command.output())?.[1];
    return link ?? (!command.running && `not available: ${command.output().trim()}`);
  });
  return { command, url };
}
