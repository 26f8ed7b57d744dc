import * as fc from "fast-check";
import { expect, it } from "vitest";
import { convert } from "./support.js";

const SEED = Number(process.env["SEED"] ?? 20);
const PIECES = [
  ...["%", "%%", "%i", "%n", "$", "$$", "$HOME", `\${HOME}`, "\\", "\\n", "\\x41", '"', "'", "`"],
  ...["\n", "\r\n", "\t", " ", ";", "#", "=", ",", ":", "[Service]", "\u2028", "\uffff", "\x7f"],
];
const text = fc
  .array(fc.oneof(fc.constantFrom(...PIECES), fc.string({ unit: "binary", maxLength: 3 })))
  .map((pieces) => pieces.join("").replaceAll("\0", ""));
const words = fc.array(text, { minLength: 1, maxLength: 4 });

/** A machine replaces `$$`, and would replace anything else that starts with `$`. */
function expanded(word: string): string {
  expect(word.replaceAll("$$", "")).not.toContain("$");
  return word.replaceAll("$$", "$");
}

/** JSON is YAML if it has no raw control characters. Compose reads `$$` as `$`. */
function composeFile(service: object): string {
  return JSON.stringify({ services: { web: { image: "localhost/web", ...service } } })
    .replaceAll("$", "$$$$")
    .replace(
      /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g,
      (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`,
    );
}

it(`commands and variables survive the unit parser unchanged (SEED=${SEED})`, async () => {
  const property = fc.property(
    words,
    words,
    words,
    text,
    async (command, entrypoint, test, value) => {
      const healthcheck = { test: ["CMD", ...test] };
      const { model } = await convert(
        composeFile({ command, entrypoint, healthcheck, environment: { A: value } }),
      );
      const { container } = model("web");
      expect(container.command.map(expanded)).toEqual(command);
      expect(container.entrypoint.map(expanded)).toEqual(entrypoint);
      expect(container.health.command.map(expanded)).toEqual(test);
      expect(expanded(container.environment.A)).toBe(value);
    },
  );
  await fc.assert(property, { seed: SEED, numRuns: 300 });
});

it(`mounted paths survive it too (SEED=${SEED})`, async () => {
  const path = text.map((name) => `/srv/a${name.replaceAll("/", "")}`);
  const property = fc.property(path, path, async (source, target) => {
    const { model } = await convert(composeFile({ volumes: [{ type: "bind", source, target }] }));
    const { container, service } = model("web");
    expect(container.binds).toEqual([{ source, destination: target, readOnly: false }]);
    expect(expanded(service.execStartPre[0].argv.at(-1))).toBe(source);
  });
  await fc.assert(property, { seed: SEED, numRuns: 200 });
});
