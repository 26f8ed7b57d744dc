/** Prints the digest of the directory that its argument names. */
import { messageOf } from "../../../errors.js";
import { packCommand } from "../archive.js";
import { startProgram } from "../run-program.js";
import { digestArchive } from "./digest-archive.js";

try {
  const tar = startProgram(packCommand(process.argv[2] ?? ""), new AbortController().signal);
  const [digest] = await Promise.all([digestArchive(tar.stdout), tar.done]);
  process.stdout.write(`${digest}\n`);
} catch (error) {
  process.stderr.write(`${messageOf(error)}\n`);
  process.exit(1);
}
