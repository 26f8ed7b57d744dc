import { readFileSync } from "node:fs";
import { join } from "node:path";
import { marked } from "marked";
import { REPOSITORY } from "../../src/cluster/executables.js";

export type Step = { file: string; text: string } | { command: string; output: string[] };

/** Returns the text of a page. `path` starts at the repository's root. */
export const readPage = (path: string): string => readFileSync(join(REPOSITORY, path), "utf8");

/**
 * Reads the steps of a guide, or of a part of one. A block after a paragraph that ends in "`NAME`:" is
 * a file to save. In a console block, each `$` line is a command, followed by lines that it must print.
 */
export function stepsOf(markdown: string): Step[] {
  const tokens = marked.lexer(markdown).filter(({ type }) => type !== "space");
  return tokens.flatMap((token, i): Step[] => {
    if (token.type !== "code") return [];
    if (token.lang !== "console") {
      const file = /`([\w.]+)`:$/.exec(tokens[i - 1].raw.trim())?.[1];
      return file === undefined ? [] : [{ file, text: token.text }];
    }
    const [, ...steps] = token.text.split(/^\$ /m);
    return steps.map((step) => {
      const [command, ...output] = step.trimEnd().split("\n");
      return { command, output };
    });
  });
}

/** `…` matches any text within the line, and spaces match any blanks. */
export function linePattern(line: string): RegExp {
  const literal = (text: string) =>
    text.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&").replaceAll(/ +/g, "[ \\t]+");
  return new RegExp(`^${line.split(/ *… */).map(literal).join(".*")} *$`, "m");
}
