import { afterAll, beforeAll, describe } from "vitest";
import { findProgram } from "../../src/find-program.js";
import { startCaddy } from "./caddy.js";
import { protectionTests } from "./protection.js";

const program = findProgram("caddy", process.env.PATH);
if (program === undefined) console.warn("skipped: needs caddy");

describe.runIf(program)("protected routes in Caddy", () => {
  let caddy: Awaited<ReturnType<typeof startCaddy>>;
  beforeAll(async () => {
    caddy = await startCaddy(program);
  });
  afterAll(() => caddy?.[Symbol.asyncDispose]());
  protectionTests(() => caddy);
});
