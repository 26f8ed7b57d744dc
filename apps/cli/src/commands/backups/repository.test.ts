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
