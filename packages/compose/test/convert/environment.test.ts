// biome-ignore-all lint/suspicious/noTemplateCurlyInString: this is Compose syntax.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { withPodContainers } from "@flotilla/units/internal";
import { afterAll, expect, it } from "vitest";
import { convert, web } from "./support.js";

const cwd = mkdtempSync(join(tmpdir(), "compose-environment-"));
writeFileSync(join(cwd, "app.env"), "FILE='a $b %c\nd'\nBOTH=file\nlog.level=1\n");
afterAll(() => rmSync(cwd, { recursive: true }));

const hidden = (text: string, options = {}) =>
  convert(text, {}, { cwd, privateVariables: "secret", ...options });
const variablesOf = ({ files }) => files.map(({ value }) => JSON.parse(value.toString()));
const deployedAs = ({ unit, content }) => new Map([[unit, content]]);
const TEXT = web("environment: { A: $TOKEN }");

it.each([
  ["mapping", 'environment: { BOTH: own, PRICE: $$5, URL: "db://${TOKEN}", TOKEN: , UNSET: }'],
  ["list", 'environment: [BOTH=own, PRICE=$$5, "URL=db://${TOKEN}", TOKEN, UNSET]'],
])("puts values from outside the file into one secret (%s)", async (_, environment) => {
  const { of, model } = await hidden(web(`env_file: app.env\n${environment}`));
  expect(variablesOf(of("web"))).toEqual([
    {
      FILE: "a $b %c\nd",
      "log.level": "1",
      TOKEN: "from-the-environment",
      URL: "db://from-the-environment",
    },
  ]);
  expect(model("web").container.environment).toEqual({ BOTH: "own", PRICE: "$$5" });
  expect(model("web").flotilla.secrets).toEqual([
    { name: of("web").files[0].name, options: { type: "variables" } },
  ]);
});

it("follows a value through anchors and extends", async () => {
  const { of } = await hidden(
    "x-env: &env { A: $TOKEN }\nservices:\n  base: { image: localhost/a, environment: { <<: *env } }\n  web: { extends: base, environment: [B=1] }",
  );
  expect(variablesOf(of("web"))).toEqual([{ A: "from-the-environment" }]);
});

it("changes the unit only if a value changes", async () => {
  const content = async (keys: string) => (await hidden(web(keys))).of("web").content;
  const first = await content("environment: { A: $TOKEN, B: '${X:-1}' }");
  expect(await content("environment: { B: '${Y:-1}', A: $TOKEN }")).toBe(first);
  expect(await content("environment: { A: $TOKEN, B: '${X:-2}' }")).not.toBe(first);
});

it.each([
  ["the first converter", {}],
  ["a later converter", { deployed: new Map() }],
])("keeps the unit of %s until the service changes or is recreated", async (_, options) => {
  const old = (await convert(TEXT, {}, options)).of("web");
  const deployed = deployedAs(old);
  const same = await hidden(TEXT, { deployed });
  expect(same.of("web")).toEqual(old);
  expect(same.notices).toMatchObject([{ kind: "warning", key: "services.web.environment" }]);
  for (const changed of [
    await hidden(TEXT, { deployed, recreates: () => true }),
    await hidden(web("environment: { A: $TOKEN }\nuser: '7'"), { deployed }),
  ]) {
    expect(changed.of("web").content).not.toContain("from-the-environment");
    expect(changed.notices).toEqual([]);
  }
});

it("keeps or converts the services of a pod together", async () => {
  const text = (side: string) =>
    `${TEXT}  side: { image: localhost/side, network_mode: "service:web", ${side} }`;
  const { services, of } = await convert(text(""), {}, { deployed: new Map() });
  const { unit, content } = of("web").pod;
  const deployed = new Map([[unit, withPodContainers(content, services)]]);
  expect((await hidden(text(""), { deployed })).services).toEqual(services);
  expect((await hidden(text("user: '7'"), { deployed })).of("web").files).toHaveLength(1);
});

it("warns if the cluster cannot hide values, and exposes none that it already hides", async () => {
  const privateVariables = "unsupported";
  const exposed = await hidden(TEXT, { privateVariables });
  expect(exposed.model("web").container.environment).toEqual({ A: "from-the-environment" });
  expect(exposed.notices[0].message).toContain("stored in clear");
  const before = (await hidden(TEXT, { deployed: new Map() })).of("web");
  const after = await hidden(TEXT, { privateVariables, deployed: deployedAs(before) });
  expect(after.of("web")).toEqual(before);
});

it("refuses a value that no process can receive, without quoting it", async () => {
  const large = web(`environment: { A: "$TOKEN ${"x".repeat(128 * 1024)}" }`);
  for (const text of [large, web('environment: { A: "$TOKEN \\0" }')]) {
    const { message, details } = await hidden(text).catch((error) => error);
    expect(`${message} ${details}`).toContain("services.web.environment.A");
    expect(`${message} ${details}`).not.toContain("from-the-environment");
  }
});
