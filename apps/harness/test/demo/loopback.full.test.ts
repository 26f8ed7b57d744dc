import { checkContainerSupport } from "@flotilla/container";
import { expect, it } from "vitest";
import { runDemo, testSite } from "./run-demo.js";

const { available } = await checkContainerSupport();

it.runIf(available)("with --loopback, a container survives its builder", async () => {
  const { code, stdout, stderr } = await runDemo(await testSite(), ["--loopback"]);
  expect(code, stdout + stderr).toBe(0);
  const before = stdout.slice(0, stdout.indexOf("Killing"));
  const answers = [
    ...before.matchAll(/hello@(\d)\.service {2}(n\d) .* Hello from container hello-\1/g),
  ];
  expect(answers.map(([, , machine]) => machine).sort()).toEqual(["n1", "n2", "n3"]);
  expect(stdout).toMatch(/hello@\d\.service moved from n1 to n[23] and answers again: [\d.]+ s/);
  expect(stdout).toContain("stopping the members");
});
