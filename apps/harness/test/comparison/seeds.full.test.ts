import { dockerUnavailable } from "@flotilla/test-support";
import { describe, expect, it } from "vitest";
import { compare, timeout } from "./compare.js";

describe.skipIf(dockerUnavailable())("generated histories", { timeout }, () => {
  // These seeds have a taken port, reboots, a rollback, and containers that are removed and created again.
  it("show no unlisted difference from Docker", async () => {
    const { code, stdout, stderr } = await compare("4", "5", "1049");
    expect(code, stdout + stderr).toBe(0);
  });
});
