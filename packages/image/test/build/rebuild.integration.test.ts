import { mkdirSync, utimesSync } from "node:fs";
import { join } from "node:path";
import type { ProcessExit } from "@flotilla/runtime-api";
import { canMount } from "@flotilla/test-support/abilities";
import { afterEach, describe, expect, test, vi } from "vitest";
import type { BuildOptions } from "../../src/build/index.js";
import { useBuilder } from "./support.js";

const DOCKERFILE = `FROM base AS first
ARG VERSION=1
COPY source /source
RUN --mount=source=bound,target=/bound --mount=type=secret,id=token make
FROM base
WORKDIR /app
COPY --from=first /source .
COPY --from=other file .
CMD ["start"]`;
const FILES = { "source/file": "1", bound: "1", unused: "1" };

describe.skipIf(!canMount)("a rebuild", () => {
  const run = vi.fn(async ({ root }): Promise<ProcessExit> => {
    mkdirSync(root.upper);
    return { type: "exited", code: 0 };
  });
  const { directoryOf, build } = useBuilder(() => ({
    executor: { run },
    resolveImage: async () => "base",
    context: directoryOf(FILES),
    contexts: { other: directoryOf({ file: "1" }) },
  }));
  const buildBase = (value = "1") => build(`FROM scratch\nENV A=${value}`, { tags: ["base"] });
  afterEach(() => void vi.useRealTimers());

  test("keeps the digest a day later, and dates a changed image", async () => {
    await buildBase();
    const first = await build(DOCKERFILE);
    vi.setSystemTime(Date.now() + 86_400_000);
    const context = directoryOf(FILES);
    utimesSync(join(context, "source/file"), 1, 1);
    expect((await build(DOCKERFILE, { context })).image.digest).toBe(first.image.digest);
    const changed = await build(DOCKERFILE, {
      context: directoryOf({ ...FILES, "source/new": "" }),
    });
    expect(Date.parse(changed.image.config.created!)).toBe(Date.now() - (Date.now() % 1000));
  });

  test("takes the image of an earlier build with the same key, unless the cache is off", async () => {
    const earlier = (await buildBase()).image.digest;
    const findBuilt = async () => earlier;
    const options = { findBuilt, tags: ["app"], buildArgs: { VERSION: "new" } };
    run.mockClear();
    const { image, cachedSteps } = await build(DOCKERFILE, options);
    expect([image.digest, cachedSteps, run.mock.calls]).toEqual([earlier, 4, []]);
    expect(image.tags).toContain("app");
    expect((await build(DOCKERFILE, { ...options, noCache: true })).image.digest).not.toBe(earlier);
  });

  test("has a key that covers every input and nothing else", async () => {
    const earlier = (await buildBase()).image.digest;
    const keyOf = async (options: Partial<BuildOptions> = {}, content = DOCKERFILE) =>
      (await build(content, { ...options, findBuilt: async () => earlier })).key;
    const key = await keyOf();
    for (const same of [
      await keyOf({ context: directoryOf({ ...FILES, unused: "2" }) }),
      await keyOf({ buildArgs: { UNUSED: "2", http_proxy: "2" }, tags: ["other"] }),
      await keyOf({}, `# comment\n${DOCKERFILE}`),
    ]) {
      expect(same).toBe(key);
    }
    const others = [
      await keyOf({ context: directoryOf({ ...FILES, "source/file": "2" }) }),
      await keyOf({ context: directoryOf(FILES, "chmod +x source/file") }),
      await keyOf({ context: directoryOf({ ...FILES, bound: "2" }) }),
      await keyOf({ contexts: { other: directoryOf({ file: "2" }) } }),
      await keyOf({ buildArgs: { VERSION: "2" } }),
      await keyOf({ buildArgs: { SOURCE_DATE_EPOCH: "2" } }),
      await keyOf({ labels: { a: "2" } }),
      await keyOf({ secrets: { token: Buffer.from("2") } }),
      await keyOf({ network: "none" }),
      await keyOf({ target: "first" }),
      await keyOf({}, DOCKERFILE.replace("make", "make 2")),
      await keyOf({}, DOCKERFILE.replace("start", "2")),
      await buildBase("2").then(() => keyOf()),
    ];
    expect(new Set([key, ...others]).size).toBe(others.length + 1);
  });
});
