// The guard sends `docker` to a moved project, but a call of Flotilla does not follow one that has gone back.
import { placeOf, readJobFiles } from "@flotilla/internal/host-jobs";
import { note, type Row } from "../rows.js";

/** Flotilla's command or a variable for it, and a verb that reaches containers or their data. */
const CALL =
  /(?:(?<![\w.-])flotilla|\$\{?FLOTILLA\w*\}?)"? +(?:[^;&|]* )?(?:compose|cp|docker|exec|volume) /;

/** Returns a note for each line of a job that reaches containers through Flotilla. `root` is the file system's. */
export async function flotillaCallRows(root = "/"): Promise<Row[]> {
  const files = await readJobFiles(root);
  return files.flatMap((file) =>
    file.lines
      .filter(({ text }) => CALL.test(text))
      .map(({ number }) =>
        note(
          "this server",
          `${placeOf(file, number)} calls flotilla, which reaches no project that is back in Docker`,
          "write docker instead, which reaches moved projects too",
        ),
      ),
  );
}
