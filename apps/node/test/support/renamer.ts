import { spawn } from "node:child_process";
import { once } from "node:events";
import { onTestFinished } from "vitest";

const RENAMER = `alarm 120; open F, ">0.part"; close F; syswrite STDOUT, "ready";
  for ($n = 0; rename "$n.part", ($n + 1) . ".part"; $n++) { select undef, undef, undef, 0.001 }`;

/** Keeps renaming a file in a directory until the test ends, for at most two minutes. */
export async function startRenamer(directory: string): Promise<void> {
  const renamer = spawn("perl", ["-e", RENAMER], { cwd: directory });
  const exited = once(renamer, "exit");
  onTestFinished(async () => {
    renamer.kill();
    await exited;
  });
  await once(renamer.stdout, "data");
}
