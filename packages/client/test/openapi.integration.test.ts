import { fileURLToPath } from "node:url";
import { Validator } from "@seriousme/openapi-schema-validator";
import { expect, it } from "vitest";
import { openApiDocument } from "./openapi-document.js";

const ROOT = fileURLToPath(new URL("..", import.meta.url));

it("openapi.json is what the interface Routes says; npm run openapi makes it anew", async () => {
  const document = openApiDocument(ROOT);
  expect(await new Validator().validate({ ...document })).toEqual({ valid: true });
  await expect(`${JSON.stringify(document, null, 2)}\n`).toMatchFileSnapshot("../openapi.json");
});
