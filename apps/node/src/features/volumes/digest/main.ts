/** Prints the digest of the directory that its first argument names. `true` follows its links. */
import { messageOf } from "@flotilla/internal";
import { packCommand } from "../archive.js";
import { startProgram } from "../run-program.js";
import { digestArchive } from "./digest-archive.js";

try {
  const command = packCommand(process.argv[2] ?? "", process.argv[3] === "true");
  const tar = startProgram(command, new AbortController().signal);
  const [digest] = await Promise.all([digestArchive(tar.stdout), tar.done]);
  process.stdout.write(`${digest}\n`);
} catch (error) {
  process.stderr.write(`${messageOf(error)}\n`);
  process.exit(1);
}
