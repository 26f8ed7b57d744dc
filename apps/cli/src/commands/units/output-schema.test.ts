import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Ajv2020 } from "ajv/dist/2020.js";
import { afterAll, afterEach, beforeAll, expect, it, vi } from "vitest";
import { main } from "../../main.js";
import { OUTPUTS } from "./output-schema.js";

let folder = "";

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "flotilla-units-"));
  const texts = {
    "a.service": "[Unit]\nAfter = b.service\nNope=1\n[Service]\nExecStart=/bin/true\nRestrat=no\n",
    "b.service": "[Unit]\nAfter=a.service\n[Service]\nExecStart=/bin/true\n",
  };
  for (const [name, text] of Object.entries(texts)) await writeFile(join(folder, name), text);
});

afterEach(() => {
  vi.restoreAllMocks();
});

afterAll(() => rm(folder, { recursive: true, force: true }));

async function run(...args: string[]): Promise<{ json: unknown; code: number }> {
  let out = "";
  vi.spyOn(process.stdout, "write").mockImplementation((data, ...rest) => {
    out += Buffer.from(data as Uint8Array).toString();
    const done = rest.at(-1) as unknown;
    if (typeof done === "function") done();
    return true;
  });
  const code = await main(["units", ...args.map((one) => one.replace("@", folder))], { TZ: "UTC" });
  return { json: JSON.parse(out), code };
}

const CASES: readonly (readonly [code: number, args: string, wanted: unknown])[] = [
  [0, "lint @", [{ code: "unknown-key" }, { code: "unknown-key" }, { code: "ordering-cycle" }]],
  [0, "format @/b.service", [{ changed: true, text: expect.stringContaining("\n\n[Service]") }]],
  [1, "format --check @", [{ path: expect.stringContaining("a.service"), changed: true }, {}]],
  [
    1,
    "cat --path @ b c",
    [
      { state: "loaded", files: [{}] },
      { state: "not-found", files: [] },
    ],
  ],
  [1, "graph --path @", { cycles: [["a.service", "b.service"]] }],
  [
    0,
    "calendar --iterations 2 --base-time 2026-01-31 9:00 2026-1-1",
    [
      { expression: "9:00", elapses: ["2026-01-31T09:00:00Z", "2026-02-01T09:00:00Z"] },
      { normalized: "2026-01-01 00:00:00", elapses: [] },
    ],
  ],
  [1, "calendar x", [{ expression: "x", error: expect.any(String) }]],
  [0, "timespan 90min infinity", [{ milliseconds: 5_400_000 }, { milliseconds: null }]],
  [1, "timespan 5 soon", [{ normalized: "5s" }, { span: "soon", error: expect.any(String) }]],
  [0, "escape -p --suffix mount /srv/a", [{ name: "/srv/a", result: "srv-a.mount" }]],
  [
    1,
    "escape -u \\xff",
    [{ error: "The result is not valid UTF-8 and cannot be written as JSON." }],
  ],
];

it.each(CASES)("exit code %i, as the schema has it: %s", async (code, args, wanted) => {
  const [verb = "", ...rest] = args.split(" ");
  const schema = (await run("schema", verb)).json;
  const printed = await run(verb, "-o", "json", ...rest);
  expect(printed.json).toMatchObject(wanted as object);
  expect(printed.code).toBe(code);
  const ajv = new Ajv2020({
    formats: { "date-time": (text: string) => !Number.isNaN(Date.parse(text)) },
  });
  expect(ajv.validate(schema as object, printed.json), ajv.errorsText()).toBe(true);
});

it("every verb with -o json has a schema", () => {
  const verbs = new Set(CASES.map(([, args]) => args.split(" ")[0]));
  expect(Object.keys(OUTPUTS).sort()).toEqual([...verbs].sort());
});
