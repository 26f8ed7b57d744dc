import { expect, it } from "vitest";
import { readRepository } from "./repository.js";

it.each([
  ["s3:host/bucket", "AWS_SESSION_TOKEN"],
  ["gs:bucket:/", "GOOGLE_ACCESS_TOKEN"],
])("stores for %s a %s, which expires, only if --env names it", async (location, name) => {
  const environment = { [name]: "token" };
  const read = (where, env) =>
    readRepository(where, { passwordFile: import.meta.filename, env }, environment);
  await expect(read(location)).rejects.toThrow(`${name} is set`);
  expect((await read(location, [name])).environment).toEqual(environment);
  expect((await read("/path")).environment).toEqual({});
});

it("names only what is given, and takes nothing from the environment without a location", async () => {
  const options = { env: ["HTTPS_PROXY="], cacert: "" };
  expect(await readRepository(undefined, options, { AWS_ACCESS_KEY_ID: "other" })).toEqual({
    environment: { HTTPS_PROXY: null },
    files: { SSL_CERT_FILE: null },
  });
});
