import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { type Browser, chromium } from "playwright-core";
import { FLOTILLA } from "../cluster/executables.js";
import { RealProcess } from "../process/real-process.js";

/** The path of Chromium, if it is installed. */
export const CHROMIUM: string | undefined = (process.env["PATH"] ?? "")
  .split(delimiter)
  .map((directory) => join(directory, "chromium"))
  .find((path) => existsSync(path));

const HOST_RULES = "MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1";

/** Starts a headless browser that can reach 127.0.0.1 only, also by any name below .test. */
export function launchBrowser(): Promise<Browser> {
  if (CHROMIUM === undefined) throw new Error("Chromium is missing (apt-get install chromium)");
  return chromium.launch({
    executablePath: CHROMIUM,
    args: ["--disable-quic", `--host-resolver-rules=${HOST_RULES}`],
  });
}

/** Runs `flotilla dashboard`, and returns the link that it prints. */
export async function startDashboard(
  log: string,
  env: Readonly<Record<string, string>>,
): Promise<{ readonly url: string; readonly command: RealProcess }> {
  const command = new RealProcess({
    command: process.execPath,
    args: [FLOTILLA, "dashboard"],
    env: { BROWSER: "true", ...env },
    log,
  });
  const url = await waitFor("the dashboard's link", () => {
    return /^Dashboard: (\S+)$/m.exec(command.output())?.[1] ?? (!command.running && "failed");
  });
  if (url === "failed") throw new Error(`flotilla dashboard exited:\n${command.output()}`);
  return { url, command };
}
