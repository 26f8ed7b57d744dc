import { ComposeError } from "../errors.js";

/** A command line split into arguments. */
export interface Words {
  readonly words: string[];
  /** The unquoted shell operator at which splitting stopped. Docker Compose drops the rest. */
  readonly operator?: string;
}

/** Splits a `command` or `entrypoint` string as Docker Compose does. Nothing is expanded. */
export function splitCommand(line: string): Words {
  const words: string[] = [];
  let word: string | undefined;
  /** The character that ends the current quotation or command substitution. */
  let closer: string | undefined;
  for (let i = 0; i < line.length; i++) {
    let character = line[i]!;
    const isSubstitution = closer === "`" || closer === ")";
    if (character === "\\" && closer !== "'") {
      const next = line[++i];
      if (next === undefined) throw invalid("it ends with a backslash");
      if (isSubstitution) character += next;
      else character = next === "n" ? "\n" : next === "t" ? "\t" : next;
    } else if (character === closer) {
      closer = undefined;
      if (!isSubstitution) character = "";
    } else if (closer === undefined) {
      if (" \t\r\n".includes(character)) {
        if (word !== undefined) words.push(word);
        word = undefined;
        continue;
      }
      if (";&|<>".includes(character)) {
        const isDescriptor = character === ">" && /^\d+$/.test(word ?? "");
        if (word !== undefined && !isDescriptor) words.push(word);
        return { words, operator: character };
      }
      if (character === '"' || character === "'") [closer, character] = [character, ""];
      else if (character === "`") closer = "`";
      else if (character === "(" && line[i - 1] === "$") closer = ")";
      else if ("()".includes(character)) throw invalid("it has an unquoted parenthesis");
    }
    word = (word ?? "") + character;
  }
  if (closer !== undefined) throw invalid(`the closing ${closer} is missing`);
  return { words: word === undefined ? words : [...words, word] };
}

function invalid(reason: string): ComposeError {
  return new ComposeError("invalid-value", `cannot split the command: ${reason}`, {
    hint: 'write the command as a list, such as ["sh", "-c", "..."]',
  });
}
