import { basename } from "node:path";
import { interpolateText } from "../document/interpolate.js";
import { type Dict, get } from "../document/node.js";
import { ComposeError } from "../errors.js";
import type { Scope } from "../schema/shape.js";

/** Chooses the first of: the option, `COMPOSE_PROJECT_NAME`, the last `name:`, the directory's name. */
export function projectName(
  option: string | undefined,
  documents: readonly Dict[],
  { directory, lookup, session }: Scope,
): string {
  const given = option || lookup("COMPOSE_PROJECT_NAME");
  if (given) {
    if (normalize(given) === given) return given;
    throw new ComposeError("invalid-argument", `invalid project name ${JSON.stringify(given)}`, {
      hint: 'use lowercase letters, digits, "-" and "_", and start with a letter or a digit',
    });
  }
  const node = documents
    .map((document) => get(document, "name"))
    .findLast((name) => name?.kind === "scalar" && name.text !== "");
  const written =
    node?.kind === "scalar" ? interpolateText(node.text, "name", node.at, lookup, session) : "";
  const name = normalize(written) || normalize(basename(directory));
  if (name !== "") return name;
  throw new ComposeError("invalid-argument", `cannot derive a project name from ${directory}`, {
    hint: 'add "name:" to the Compose file, or use -p',
  });
}

function normalize(name: string): string {
  return name
    .toLowerCase()
    .replaceAll(/[^a-z0-9_-]/g, "")
    .replace(/^[_-]+/, "");
}
