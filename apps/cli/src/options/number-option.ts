import { CliError } from "../errors.js";

/** Parses an option's value as an integer of at least `min`. Throws a usage error otherwise. */
export function numberOption(option: string, text: string, min = 0): number {
  const number = /^\d{1,9}$/.test(text) ? Number(text) : Number.NaN;
  if (number >= min) return number;
  const wanted = min === 0 ? "a number" : `a number of at least ${min}`;
  throw new CliError(`${option}: "${text}" is not ${wanted}`, { exitCode: 2 });
}
