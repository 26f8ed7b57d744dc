import { NodeError } from "../errors.js";

/** Returns a boolean of the query. */
export function flagOption(query: URLSearchParams, name: string, byDefault = false): boolean {
  const value = query.get(name) ?? String(byDefault);
  if (value === "true" || value === "false") return value === "true";
  throw new NodeError("bad-request", `${name} must be true or false`);
}

/** Returns a numeric query parameter, or undefined if it is absent. */
export function numberOption(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name);
  if (text === null) return undefined;
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new NodeError("bad-request", `${name}="${text}" must be a number`);
}
