import { lstat, readFile, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import { CliError } from "../../errors.js";
import { ownProgram, quoted } from "../../local-process/own-program.js";
import type { Verb } from "./verb.js";

const PROGRAMS = { docker: ["docker"], "docker-compose": ["docker", "compose"] } as const;

/** `flotilla docker link`. It writes both programs or neither, and replaces no file. */
export const link: Verb = async ({ context: { output }, command, environment }, [given = ""]) => {
  const directory = resolve(given);
  const { context } = command.optsWithGlobals<{ context?: string }>();
  const options = context === undefined ? [] : [`--context=${context}`];
  const program = ownProgram(environment);
  const missing = new Map<string, string>();
  for (const [name, [docker, ...rest]] of Object.entries(PROGRAMS)) {
    const path = join(directory, name);
    const words = [...program, docker, ...options, ...rest].map(quoted).join(" ");
    const script = `#!/bin/sh\n# Written by flotilla docker link.\nexec ${words} "$@"\n`;
    const stats = await lstat(path).catch(() => undefined);
    if (stats === undefined) missing.set(path, script);
    else if (
      stats.size !== Buffer.byteLength(script) ||
      (await readFile(path, "utf8")) !== script
    ) {
      const hint = "choose an empty directory, and put it first on the PATH";
      throw new CliError(`cannot write ${path}: it exists`, { hint });
    }
  }
  await makeDirectories(directory);
  for (const [path, script] of missing) await writeFile(path, script, { flag: "wx", mode: 0o755 });
  await output.write(
    `docker and docker-compose are in ${directory}. To use them in this shell:\n` +
      `  export PATH=${quoted(directory)}:"$PATH"\n`,
  );
};
