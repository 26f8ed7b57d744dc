// Checks a proxy's backends while its daemon is dead, hangs or has no store. `wait.pl` runs it with
// the path of its settings.

import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { checkProxy } from "./check.js";
import type { WatchdogSettings } from "./settings.js";

const PAUSE_MS = 2_000;

process.title = "flotilla-proxy-check";
const [, , settingsFile = ""] = process.argv;
const settings = JSON.parse(await readFile(settingsFile, "utf8")) as WatchdogSettings;
// An error ends the process, as when Caddy has exited. Otherwise `wait.pl` runs it again.
while (!(await checkProxy(settings))) await sleep(PAUSE_MS);
