/** The code for bind mounts speaks of Compose files. This gives its messages a folder's keys and commands. */

import { ComposeError } from "@flotilla/compose";
import { DeployError } from "@flotilla/deploy/internal";
import { CliError } from "../errors.js";

const TERMS: readonly (readonly [RegExp, string])[] = [
  [/x-flotilla\.binds: \{ (.+?): ([\w-]+) \}/g, "Bind=$1 $2 in [X-Folder]"],
  [/services\.[\w-]+\.volumes(?:\[\d+\])?: |x-flotilla\.binds\.\S+: /g, ""],
  [/x-flotilla\.binds/g, "Bind="],
  [/; compose cp copies in and out/g, ""],
  [/flotilla compose down/g, "flotilla destroy on the folder"],
  [/flotilla compose stop/g, "flotilla stop"],
  [/(?<=\b(?:run|another|and|unless) )up\b/g, "deploy"],
  [/the Compose file/g, "the unit files"],
  [/the project directory/g, "the folder"],
  [/cannot run project/g, "cannot run folder"],
];

export function inFolderTerms(text: string): string {
  return TERMS.reduce((result, [term, own]) => result.replaceAll(term, own), text);
}

/** For `catch`: rethrows an error in a folder's terms. */
export function rethrowInFolderTerms(error: unknown): never {
  if (!(error instanceof CliError) && !DeployError.is(error) && !ComposeError.is(error))
    throw error;
  throw new CliError(inFolderTerms(error.message), {
    code: error.code,
    details: error.details.map(inFolderTerms),
    hint: error.hint && inFolderTerms(error.hint),
  });
}
