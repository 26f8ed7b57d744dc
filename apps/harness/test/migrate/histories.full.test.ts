// `npm run compare:docker -w @flotilla/harness -- --move --seeds N` runs further seeds.
import { dockerUnavailable } from "@flotilla/test-support";
import { byDepth, campaignSeed } from "@flotilla/test-support/campaign";
import { describe, expect, it } from "vitest";
import { compare, timeout } from "../comparison/compare.js";

/** The seeds of a batch share their servers. */
const BATCH_SIZE = byDepth({ small: 1, full: 3 });
const BATCHES = byDepth({ small: 1, full: 6 });

async function expectAgreement(...options: string[]): Promise<void> {
  const { code, stdout, stderr } = await compare("--move", "--jobs=1", ...options);
  expect(code, stdout + stderr).toBe(0);
}

describe.skipIf(dockerUnavailable())("a history that moves and goes back", { timeout }, () => {
  it.each([...Array(BATCHES).keys()])("agrees with one that stays in Docker: batch %i", (batch) => {
    const first = campaignSeed() + 1 + batch * BATCH_SIZE;
    return expectAgreement(...Array.from({ length: BATCH_SIZE }, (_, i) => String(first + i)));
  });

  it("does not get back a service that it has removed under Flotilla", () =>
    expectAgreement("7011"));
});
