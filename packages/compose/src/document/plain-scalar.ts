import type { Scalar } from "./node.js";

type Resolved = Pick<Scalar, "value" | "text" | "source">;

const INTEGER = /^([-+]?)(0x[\da-f]+|0o[0-7]+|0b[01]+|0[0-7]*|[1-9]\d*)$/i;
const FLOAT = /^[-+]?(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?$/i;
const DATE =
  /^(\d{4})-(\d\d?)-(\d\d?)(?:([Tt ])(\d\d?):(\d\d?):(\d\d?)(\.\d+)?(Z|[-+]\d\d:\d\d)?)?$/;

/**
 * Gives an unquoted scalar the type that Docker Compose gives it. That is neither YAML 1.1 nor 1.2:
 * `0440` is octal and `1_000` is a number, but `no` and `22:22` are strings.
 */
export function resolvePlain(source: string): Resolved {
  if (/^(|~|null|Null|NULL)$/.test(source)) return { value: null, text: "" };
  if (/^(true|True|TRUE)$/.test(source)) return { value: true, text: "true" };
  if (/^(false|False|FALSE)$/.test(source)) return { value: false, text: "false" };
  const resolved = /^[-+.\d]/.test(source) ? (dateOf(source) ?? numberOf(source)) : undefined;
  if (resolved === undefined) return { value: source, text: source };
  return resolved.text === source ? resolved : { ...resolved, source };
}

function numberOf(source: string): Resolved | undefined {
  if (source.length > 400) return undefined;
  const digits = source.replaceAll("_", "");
  const [, sign, magnitude] = INTEGER.exec(digits) ?? [];
  if (magnitude !== undefined) {
    const integer = BigInt(magnitude.replace(/^0(?=\d)/, "0o")) * (sign === "-" ? -1n : 1n);
    const fits = integer >= -(2n ** 63n) && integer < 2n ** 64n;
    if (fits) return { value: Number(integer), text: String(integer) };
  }
  const value = Number(digits);
  if (!FLOAT.test(digits) || !Number.isFinite(value)) return undefined;
  return { value, text: formatFloat(value) };
}

/** Go's `%v`: an exponent of at least two digits below 0.0001 and from 1,000,000. */
function formatFloat(value: number): string {
  const size = Math.abs(value);
  if (size === 0 || (size >= 1e-4 && size < 1e6)) return String(value);
  return value.toExponential().replace(/(?<=e[-+])\d$/, "0$&");
}

/** A date's value is RFC 3339, and its text is Go's default format for a time. */
function dateOf(source: string): Resolved | undefined {
  const [, year, month, day, separator, hour, minute, second, fraction, zone] =
    DATE.exec(source) ?? [];
  if (year === undefined) return undefined;
  if (separator !== undefined && (separator === " ") !== (zone === undefined)) return undefined;
  const pad = (part = ""): string => part.padStart(2, "0");
  const date = `${year}-${pad(month)}-${pad(day)}`;
  const clock = [hour, minute, second].map((part) => pad(part)).join(":");
  if (!new Date(`${date}T${clock}Z`).toJSON()?.startsWith(date)) return undefined;
  const time = clock + (fraction ?? "").replace(/\.?0*$/, "");
  const offset = zone?.replace(":", "") ?? "Z";
  return {
    value: `${date}T${time}${zone ?? "Z"}`,
    text: `${date} ${time} ${offset === "Z" ? "+0000 UTC" : `${offset} ${offset}`}`,
  };
}
