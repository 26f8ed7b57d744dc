import type { ValueProblem } from "../../keys/value-type.js";
import type { DerivedSetting } from "../../syntax/derive.js";
import type { AssignmentNode } from "../../syntax/tree.js";
import { splitWords } from "../../values/words.js";
import { optionHint, PODMAN_OPTIONS } from "./podman-options.js";

/** The settings that a line of PodmanArgs= stands for, and the options that have none. */
export interface TranslatedArguments {
  readonly settings: DerivedSetting[];
  readonly problems: ValueProblem[];
}

/** Reads a line of PodmanArgs=, up to the first option that is refused. */
export function translateArguments({ section, key, value }: AssignmentNode): TranslatedArguments {
  const result: TranslatedArguments = { settings: [], problems: [] };
  const refuse = (reason: string, hint: string): TranslatedArguments => {
    const message = `${key}=: ${reason}.`;
    result.problems.push({ code: "unsupported-value", severity: "error", message, hint });
    return result;
  };

  const words = splitWords(value, { relaxEscapes: true, relaxQuotes: true });
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    const [, name = word, attached] = /^(--[^=]+|-\w)(?:=|(?<=^-\w)(?=.))(.*)$/s.exec(word) ?? [];
    const option = PODMAN_OPTIONS.get(name);
    if (option === undefined) return refuse(`${name} is not supported`, optionHint(name));

    const given = attached ?? (option.isFlag ? "true" : words.shift());
    if (given === undefined) return refuse(`${name} has no value`, `Write ${name}=VALUE.`);
    if (option.isFlag && !/^(?:true|false|[01])$/i.test(given)) {
      return refuse(`${word} is not supported`, `Write ${name} as a word of its own.`);
    }

    const setting = option.translate(given, section);
    if (setting === undefined) return refuse(`${name}=${given} is not supported`, optionHint(name));
    if (setting === "ignored") {
      const message = `${name} in ${key}= is ignored.`;
      result.problems.push({ code: "ignored-key", message, hint: "Remove it." });
    } else {
      result.settings.push(setting);
    }
  }
  return result;
}
