import { spawnSync } from "node:child_process";
import { chmod, open } from "node:fs/promises";
import { dirname, join } from "node:path";
import { makeDirectories, syncPath } from "@flotilla/internal/node";
import { CliError } from "../../errors.js";

/** Creates the journal's directory, and locks it until the result is disposed or the process ends. */
export async function lockDirectory(directory: string): Promise<AsyncDisposable> {
  if (await makeDirectories(directory)) {
    // Other users read the remembered options of their projects.
    await chmod(directory, 0o755);
    await syncPath(dirname(directory));
  }

  // The lock belongs to the open file, so it outlasts the program that takes it.
  const file = await open(join(directory, "lock"), "a", 0o600);
  const { status, error } = spawnSync("flock", ["-n", "0"], {
    stdio: [file.fd, "ignore", "ignore"],
  });
  if (status === 0) return file;

  await file.close();
  if (error)
    throw new CliError(`cannot lock ${directory}: ${error.message}`, {
      hint: "install util-linux",
    });
  throw new CliError("another flotilla migrate is running on this server", {
    hint: "wait until it has ended; a switch continues after its terminal is closed",
  });
}
