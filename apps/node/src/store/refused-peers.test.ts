import { pino } from "pino";
import { expect, it } from "vitest";
import { RefusedPeers } from "./refused-peers.js";

it("logs each reason once across attempts, with a hint", () => {
  const lines: string[] = [];
  const log = pino({ base: null }, { write: (line) => void lines.push(line) });
  const refused = new RefusedPeers(log);
  const reasons = [
    "the member at 10.0.0.3:2380 is refused: certificate has expired",
    "the member at 10.0.0.3:2380 is refused: unable to verify the first certificate",
    'member 2 is of cluster "theirs", member 1 of cluster "ours"',
  ];
  for (const reason of [...reasons, ...reasons]) refused.report(new Error(reason));
  const logged = lines.map((line) => JSON.parse(line) as { reason: string; hint?: string });
  expect(logged.map(({ reason }) => reason)).toEqual(reasons);
  expect(logged.map(({ hint }) => hint)).toEqual([
    expect.stringContaining("renew"),
    expect.stringContaining("--peer-trusted-ca-file"),
    undefined,
  ]);
});
