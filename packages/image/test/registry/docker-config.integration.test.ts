import { mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import {
  dockerCredentials,
  removeDockerCredentials,
  saveDockerCredentials,
} from "../../src/registry/index.js";

const HELPER = `#!/bin/sh
case $1 in
store) cat >"$0.entry" ;;
erase) rm "$0.entry" ;;
get) grep -F "\\"$(cat)\\"" "$0.entry" 2>/dev/null || { echo credentials not found in keychain; exit 1; } ;;
esac
`;
const user = { username: "ada", password: "p:w" };

async function setUp(config?: object | string) {
  const directory = await mkdtemp(join(tmpdir(), "docker-config-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const path = join(directory, "config.json");
  if (config) await writeFile(path, typeof config === "string" ? config : JSON.stringify(config));
  await writeFile(join(directory, "docker-credential-test"), HELPER, { mode: 0o755 });
  const options = { environment: { DOCKER_CONFIG: directory, PATH: `${directory}:/usr/bin:/bin` } };
  return { path, options, lookUp: dockerCredentials(options) };
}

test("reads auths, also from a file with a BOM and CRLF", async () => {
  const auths = {
    "https://index.docker.io/v1/": { auth: btoa("ada:p:w") },
    "a.example": { auth: btoa("0:"), identitytoken: "r" },
    "b.example/team": { auth: btoa("team:x") },
  };
  const { lookUp } = await setUp(`\uFEFF${JSON.stringify({ auths })}\r\n`);
  expect(await lookUp("docker.io")).toEqual(user);
  expect(await lookUp("a.example")).toEqual({ identityToken: "r" });
  expect(await lookUp("a.example:5000")).toBeUndefined();
  expect(await lookUp("b.example")).toBeUndefined();
});

test("a login is private, keeps other settings and can be removed", async () => {
  const { path, options, lookUp } = await setUp({ psFormat: "table" });
  await saveDockerCredentials("docker.io", user, options);
  expect(JSON.parse(await readFile(path, "utf8"))).toEqual({
    psFormat: "table",
    auths: { "https://index.docker.io/v1/": { auth: btoa("ada:p:w") } },
  });
  expect((await stat(path)).mode & 0o777).toBe(0o600);
  expect(await removeDockerCredentials("docker.io", options)).toBe(true);
  expect(await lookUp("docker.io")).toBeUndefined();
});

test("credHelpers precede credsStore, and keep the secret out of the file", async () => {
  const config = { credsStore: "absent", credHelpers: { "a.example": "test" } };
  const { path, options, lookUp } = await setUp(config);
  expect(await lookUp("a.example")).toBeUndefined();
  for (const credentials of [user, { identityToken: "r" }]) {
    await saveDockerCredentials("a.example", credentials, options);
    expect(await lookUp("a.example")).toEqual(credentials);
  }
  expect(JSON.parse(await readFile(path, "utf8")).auths).toEqual({ "a.example": {} });
  await expect(lookUp("b.example")).rejects.toThrow("docker-credential-absent is not in PATH");
});

test.each([
  ['{"auths": hunter2', "the file is not valid JSON"],
  ['{"auths": "hunter2"}', "auths has the wrong type"],
])("a damaged file is named, not quoted and not overwritten", async (content, reason) => {
  const { path, options } = await setUp(content);
  await expect(saveDockerCredentials("a.example", user, options)).rejects.toMatchObject({
    message: `cannot read registry credentials in ${path}: ${reason}`,
  });
  expect(await readFile(path, "utf8")).toBe(content);
});
