import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { gunzipSync } from "node:zlib";
import { expect, it, onTestFinished } from "vitest";
import { convertProject, localFiles } from "../convert/index.js";
import { loadProject } from "../index.js";

it("converts a project that mounts a local directory", async () => {
  const cwd = mkdtempSync(`${tmpdir()}/project-`);
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  mkdirSync(`${cwd}/site`);
  writeFileSync(`${cwd}/site/index.html`, "ahoy");
  const text = "services: {web: {image: localhost/web, volumes: ['./site:/srv:ro']}}";
  writeFileSync(`${cwd}/compose.yaml`, text);

  const project = await loadProject({ cwd, environment: {}, name: "shop" });
  const { services } = await convertProject(project, { files: localFiles });
  expect(gunzipSync(services[0].files[0].value).toString()).toContain("ahoy");
});
