import { formatPath, type Node, type Scalar, scalar } from "../document/node.js";
import { resolvePlain } from "../document/plain-scalar.js";
import type { KeyPath } from "../model/project.js";
import { locating } from "../session.js";
import { suggest } from "../suggest.js";
import { normalizeBytes } from "../syntax/bytes.js";
import { normalizeDuration } from "../syntax/duration.js";
import { absolutePath, invalid, localOnly, mismatch, type Scope, type Shape } from "./shape.js";

type Convert = (node: Scalar, path: KeyPath, scope: Scope) => Scalar["value"];

const QUOTE = "put the value in quotes";

function scalarShape(expected: string, convert: Convert): Shape {
  return {
    read(node, path, scope) {
      if (node.kind !== "scalar") {
        const hint = node.kind === "dict" ? `${QUOTE} if it contains ": "` : "write a single value";
        throw mismatch(node, path, expected, hint);
      }
      const converted = scalar(convert(node, path, scope), node.at);
      return node.isFromOutside ? { ...converted, isFromOutside: true } : converted;
    },
    write: (node) => (node as Scalar).value,
  };
}

/** A string that `convert` checks and normalises. */
export function stringOf(
  convert: (text: string, scope: Scope, node: Node, path: KeyPath) => string,
): Shape {
  return scalarShape("a string", (node, path, scope) => {
    if (typeof node.value !== "string") throw mismatch(node, path, "a string", QUOTE);
    return locating(node.at, formatPath(path), () => convert(node.text, scope, node, path));
  });
}

export const string: Shape = stringOf((value) => value);

/** Any scalar, converted to a string. */
export const text: Shape = scalarShape("a string or a number", (node, path, { session }) => {
  if (node.source !== undefined) {
    const message = `${formatPath(path)} is unquoted, so YAML changes how it is written`;
    session.warn(`${message}; put the value in quotes to keep it`, node.at);
  }
  return node.text;
});

export const filePath: Shape = stringOf((value, scope) => value && absolutePath(value, scope));

/** The path of another Compose file. */
export const composePath: Shape = stringOf((value, scope) => absolutePath(localOnly(value), scope));

export const duration: Shape = scalarShape("a duration", (node, path) =>
  locating(node.at, formatPath(path), () => normalizeDuration(node.text)),
);

export const bytes: Shape = {
  ...scalarShape("a size", (node, path) => {
    const size = typeof node.value === "number" ? node.value.toFixed(0) : node.text;
    return locating(node.at, formatPath(path), () => normalizeBytes(size));
  }),
  write: (node) => ((node as Scalar).text === "0" ? undefined : (node as Scalar).text),
};

/** Interpolation yields strings, so booleans and numbers also accept their string forms. */
export const boolean: Shape = scalarShape("true or false", (node, path) => {
  if (/^(true|y|yes|on)$/i.test(node.text)) return true;
  if (/^(false|n|no|off)$/i.test(node.text)) return false;
  throw invalid(node, path, `is not a boolean: "${node.text}"`, "write true or false");
});

export function integerIn(least: number, most: number): Shape {
  return scalarShape("an integer", (node, path) => {
    const value = /^[-+]?\d+$/.test(node.text) ? Number(node.text) : node.value;
    if (typeof value !== "number" || !Number.isInteger(value)) {
      throw invalid(node, path, `is not an integer: "${node.text}"`, "write a whole number");
    }
    if (value >= least && value <= most) return value;
    const bound = value < least ? `at least ${least}` : `at most ${most}`;
    throw invalid(node, path, `is out of range: ${value}`, `write a number that is ${bound}`);
  });
}

export const integer: Shape = integerIn(-(2 ** 63), 2 ** 63);
export const count: Shape = integerIn(0, 2 ** 63);

/** A number with single precision, as Docker Compose stores it. */
export const float: Shape = scalarShape("a number", (node, path) => {
  const single = Math.fround(Number(node.text));
  if (node.text.trim() === "" || !Number.isFinite(single)) {
    throw invalid(node, path, `is not a number: "${node.text}"`, "write a number such as 0.5");
  }
  let digits = 1;
  while (Math.fround(Number(single.toPrecision(digits))) !== single) digits++;
  return Number(single.toPrecision(digits));
});

/** Permission bits. A string is octal; a number is octal only if it has a leading zero. */
export const fileMode: Shape = scalarShape("a file mode", (node, path) => {
  const octal = typeof node.value === "number" ? node.value.toString(8) : node.text;
  if (/^[0-7]{1,11}$/.test(octal)) return `0${Number.parseInt(octal, 8).toString(8)}`;
  throw invalid(node, path, `is not a file mode: "${node.text}"`, "write octal, such as 0440");
});

/** A umask. As in Docker Compose, both numbers and strings are octal only after `0` or `0o`. */
export const umask: Shape = scalarShape("a umask", (node, path) => {
  const { value } = resolvePlain(node.text);
  if (typeof value === "number" && Number.isInteger(value) && value >= 0 && value < 2 ** 32) {
    return value;
  }
  throw invalid(node, path, `is not a umask: "${node.text}"`, "write octal, such as 0027");
});

export function oneOf(...values: string[]): Shape {
  return stringOf((value, _, node, path) => {
    if (values.includes(value)) return value;
    const hint = suggest(value, values, `use one of ${values.join(", ")}`);
    throw invalid(node, path, `cannot be "${value}"`, hint);
  });
}

/** Keeps the key if its value is empty, false or zero, because that differs from the default. */
export function kept(shape: Shape): Shape {
  return { ...shape, keepEmpty: true };
}

/** Omits the key if it has this value. */
export function unless(omitted: Scalar["value"], shape: Shape): Shape {
  return {
    ...kept(shape),
    write: (node, path) =>
      (node as Scalar).value === omitted ? undefined : shape.write(node, path),
  };
}
