import { expect, it } from "vitest";
import { follow } from "./follow.js";

it.each(["done", "cancelled"])(
  "prints a warning's hint on its own line once it is %s",
  async (phase) => {
    const warnings = ["volume a\nb: warning: few managers\n  hint: add one"];
    const deployment = { project: "shop", id: "1", phase, warnings, services: [], containers: [] };
    const lines: string[] = [];
    const context = {
      api: { deployments: { follow: () => [deployment] } },
      output: { say: async () => undefined },
      warn: (line: string) => lines.push(line),
    };
    await follow(context, { deployment, plan: { services: [], containers: [] } }).catch((error) =>
      expect(error.code).toBe(phase),
    );
    expect(lines).toEqual(["volume a\\x0ab: warning: few managers", "  hint: add one"]);
  },
);
