import { ComposeError } from "../errors.js";

/** Converts a size such as `512m` or `1.5GiB` to bytes, in digits. All units are powers of 1024. */
export function normalizeBytes(text: string): string {
  if (/^[-+]?\d{1,19}$/.test(text)) return String(BigInt(text));
  const [, number, unit] = /^(\d+(?:\.\d*)?|\.\d+) ?(?:([kmgtp])(?:i?b)?|b)?$/i.exec(text) ?? [];
  const bytes = Number(number) * 1024 ** " kmgtp".indexOf(unit?.toLowerCase() ?? " ");
  if (bytes < 2 ** 63) return String(BigInt(Math.trunc(bytes)));
  throw new ComposeError("invalid-value", `invalid size ${JSON.stringify(text)}`, {
    hint: "write a number of bytes, or a number with b, k, m or g, such as 512m",
  });
}
