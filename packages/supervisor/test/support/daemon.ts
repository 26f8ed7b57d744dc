// A daemon to be killed by a test: it loads and starts the units of its argument, then says so.
import { join } from "node:path";
import { createRuntime } from "@flotilla/container";
import { createSupervisor } from "../../src/index.js";

/** The argument, as JSON. */
export interface DaemonSettings {
  readonly directory: string;
  readonly helper: string;
  readonly units: Readonly<Record<string, string>>;
  /** A line of the first unit that is waited for. */
  readonly logged?: string | undefined;
}

const { directory, units, helper, logged } = JSON.parse(process.argv[2] ?? "{}") as DaemonSettings;
const runtime = await createRuntime({
  directory: join(directory, "runtime"),
  adoptMs: 60_000,
  helper,
});
const supervisor = await createSupervisor({ runtime, directory: join(directory, "state") });
for (const [name, content] of Object.entries(units)) await supervisor.load(name, content);
for (const name of Object.keys(units)) await supervisor.start(name);
const [first = ""] = Object.keys(units);
if (logged !== undefined) {
  for await (const { message } of supervisor.journal(first, { follow: true })) {
    if (message === logged) break;
  }
}
console.log("up");
