// The options that the test commands take themselves. All other arguments go to vitest or turbo.
import { parseArgs } from "node:util";

/** Each option's type, and the commands that take it. */
const OPTIONS = {
  resume: { type: "boolean", modes: ["full", "affected"] },
  list: { type: "boolean", modes: ["full", "affected"] },
  depth: { type: "string", modes: ["full", "affected"] },
  seed: { type: "string", modes: ["full", "affected"] },
  base: { type: "string", modes: ["affected"] },
};
const DEPTHS = ["small", "full"];

/** Returns the values of the options, the other arguments, and what is wrong with the options. */
export function takeOptions(args, mode) {
  const { values, tokens } = parseArgs({ args, options: OPTIONS, strict: false, tokens: true });
  const own = tokens.filter(({ kind, name }) => kind === "option" && Object.hasOwn(OPTIONS, name));
  const taken = own.flatMap(({ index, inlineValue }) =>
    inlineValue === false ? [index, index + 1] : [index],
  );
  const { resume = false, list = false, depth = "small", seed, base } = values;
  return {
    options: { resume, list, depth, seed, base },
    others: args.filter((_, index) => !taken.includes(index)),
    problems: own.flatMap((option) => checkOption(option, mode)),
  };
}

function checkOption({ name, value }, mode) {
  const { type, modes } = OPTIONS[name];
  if (!modes.includes(mode)) {
    return `this command does not take --${name}\nhint: use npm run test:${modes[0]}`;
  }
  if (type === "boolean") return value === undefined ? [] : `--${name} takes no value`;
  if (value === undefined) return `--${name} needs a value`;
  if (name === "depth" && !DEPTHS.includes(value)) {
    return `--depth=${value} is not valid\nhint: choose from ${DEPTHS.join(", ")}`;
  }
  if (name === "seed" && !/^\d{1,9}$/.test(value)) {
    return `--seed=${value} is not valid\nhint: use a whole number of at most nine digits`;
  }
  return [];
}
