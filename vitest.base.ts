import { defineConfig, type ViteUserConfig } from "vitest/config";

/** Siblings resolve to their sources; results also go to reports/ for the closing line of `npm test`. */
export function tests(overrides: NonNullable<ViteUserConfig["test"]> = {}): ViteUserConfig {
  return defineConfig({
    resolve: { conditions: ["@flotilla/source"] },
    ssr: { resolve: { conditions: ["@flotilla/source", "module", "node", "import", "default"] } },
    test: {
      include: ["src/**/*.test.ts", "test/**/*.test.ts"],
      reporters: ["default", ["json", { outputFile: "reports/vitest.json" }]],
      // They end what hangs: on a busy machine it must not be what is slow. So no test has a shorter one.
      testTimeout: 120_000,
      hookTimeout: 120_000,
      // One second by default, in which a busy machine may not get to it.
      expect: { poll: { timeout: 30_000 } },
      maxWorkers: 2,
      // Most files take longer to import their package than to run, unless they share a process that has it.
      isolate: false,
      // What a test leaves that failed half way must not fail the next.
      restoreMocks: true,
      unstubEnvs: true,
      unstubGlobals: true,
      ...overrides,
    },
  });
}

/** Patterns for `exclude`: files that only `npm run test:full` runs, to keep `npm test` short. */
export function fullOnly(...patterns: string[]): string[] {
  return process.env["FULL"] ? [] : patterns;
}
