import { expect, it } from "vitest";
import { healthSettings } from "./settings.js";

const CHECK = {
  ...{ argv: ["check"], isFromImage: true, restarts: false },
  ...{ intervalMs: 30_000, timeoutMs: 5_000, startPeriodMs: 10_000, retries: 3 },
};

it("gives a starting container as long as Docker would", () => {
  expect(healthSettings(undefined, CHECK)).toMatchObject({
    liveness: [{ type: "exec", command: { argv: ["check"], noEnvironmentExpansion: true } }],
    startMs: 100_000,
    failures: 3,
    restarts: false,
  });
});
