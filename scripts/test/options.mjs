// The options that the test commands take themselves. All other arguments go to vitest or turbo.
import { parseArgs } from "node:util";

const OPTIONS = {
  resume: { type: "boolean" },
  depth: { type: "string" },
  seed: { type: "string" },
};
const DEPTHS = ["small", "full"];

/** Returns the values of the options, the other arguments, and what is wrong with the options. */
export function takeOptions(args, mode) {
  const { values, tokens } = parseArgs({ args, options: OPTIONS, strict: false, tokens: true });
  const own = tokens.filter(({ kind, name }) => kind === "option" && name in OPTIONS);
  const taken = own.flatMap(({ index, inlineValue }) =>
    inlineValue === false ? [index, index + 1] : [index],
  );
  const { resume = false, depth = "small", seed } = values;

  const problems = [];
  if (own.length > 0 && mode !== "full") {
    problems.push(`this command does not take ${own[0].rawName}\nhint: use npm run test:full`);
  }
  if (typeof resume !== "boolean") problems.push("--resume takes no value");
  if (!DEPTHS.includes(depth)) {
    problems.push(`--depth=${depth} is not valid\nhint: choose from ${DEPTHS.join(", ")}`);
  }
  if (seed !== undefined && !/^\d{1,9}$/.test(seed)) {
    problems.push(`--seed=${seed} is not valid\nhint: use a whole number of at most nine digits`);
  }
  const others = args.filter((_, index) => !taken.includes(index));
  return { options: { resume, depth, seed }, others, problems };
}
