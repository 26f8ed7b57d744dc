import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { convertProject, localFiles } from "../../src/convert/index.js";
import { loadProject } from "../../src/index.js";

const service = (ingress: string) => `services:
  web:
    image: localhost/web
    x-flotilla:
      ingress: ${ingress}
`;

async function convertWith(override: string) {
  const cwd = mkdtempSync(join(tmpdir(), "ingress-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, "compose.yaml"), service("[{ host: a.test, port: 80 }]"));
  writeFileSync(join(cwd, "staging.yaml"), service(override));
  const files = ["compose.yaml", "staging.yaml"];
  const project = await loadProject({ cwd, files, name: "shop", environment: {} });
  return await convertProject(project, { files: localFiles });
}

it("refuses a route that a second file declares again, at its line", async () => {
  const { refusals } = await convertWith("\n        - A.test/ 80 tls=off").catch((error) => error);
  expect(refusals).toMatchObject([
    {
      message: "a.test is declared twice",
      hint: expect.stringContaining("ingress: !override"),
      location: { file: expect.stringMatching(/staging\.yaml$/), line: 6 },
    },
  ]);
});

it.each([
  ["!override [a.test 80 tls=off]", ["a.test 80 tls=off"]],
  ["[a.test/api 81]", ["a.test 80", "a.test/api 81"]],
])("accepts %s", async (override, routes) => {
  const [{ content }] = (await convertWith(override)).services;
  expect(content.match(/(?<=^Ingress=).*/gm)).toEqual(routes);
});
