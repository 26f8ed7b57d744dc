import { ClientError } from "@flotilla/client";
import { expect, it, vi } from "vitest";
import { contextOf } from "../../../test/context.js";
import { run } from "./run.js";

const ANONYMOUS = ["/a", "/b"].map((destination) => ({
  kind: "anonymous",
  source: `source${destination}`,
  destination,
}));
vi.mock("../../containers/details.js", () => ({ withDetails: () => [{ mounts: ANONYMOUS }] }));

const UNIT = "run.service";
const DB = {
  name: "db.service",
  hash: "1",
  image: "db",
  oneOff: { command: "docker", name: "db" },
  target: "m1",
};

/**
 * Runs `docker run --rm --volumes-from db`, which copies two volumes and has two anonymous ones. The
 * first request whose text matches `failing` takes effect only if it is a restore, and fails.
 */
async function runWith(failing: RegExp, exitCode: number) {
  const volumes = new Set(["own-1", "own-2"]);
  let hasFailed = false;
  const request = (text: string): void => {
    if (hasFailed || !failing.test(text)) return;
    hasFailed = true;
    throw new ClientError("store-unavailable", "no quorum");
  };
  const { context, printed } = contextOf({
    units: async () => [DB],
    states: async () => [],
    projects: { list: async () => [] },
    destroy: async () => request("destroy"),
    images: {
      inspect: async () => ({ digest: "sha256:1", tags: [] }),
      async run(_, { onProgress }) {
        await onProgress({ type: "created", unit: UNIT });
        return { exitCode };
      },
    },
    volumes: {
      list: async () =>
        [...volumes].map((name) => ({ name, anonymous: name.startsWith("own"), units: [UNIT] })),
      backup: async () => [],
      async restore(name) {
        volumes.add(name);
        request("restore");
      },
      async remove(name) {
        request(`remove ${name}`);
        volumes.delete(name);
      },
    },
  });
  const invocation = { context, command: { name: () => "run" }, environment: {} };
  const options = { rm: true, volumesFrom: ["db"] };
  const code = await run(invocation, ["localhost/app"], options).then(
    () => 0,
    (error) => error.exitCode,
  );
  return { code, left: [...volumes], warnings: printed.filter((line) => /no quorum/.test(line)) };
}

it.each([
  ["a copied volume", /remove copy/, 3, [expect.stringMatching(/^copy-/)]],
  ["a copied volume", /remove copy/, 0, [expect.stringMatching(/^copy-/)]],
  ["an anonymous volume", /remove own-1/, 3, ["own-1"]],
])("keeps the exit code, and removes the rest, if %s stays", async (_, failing, code, left) => {
  const result = await runWith(failing, code);
  expect(result).toMatchObject({ code, left });
  expect(result.warnings).toEqual([expect.stringContaining(`volume rm ${result.left[0]}`)]);
});

it("keeps the exit code if the container cannot be removed", async () => {
  const warnings = [expect.stringContaining(UNIT)];
  expect(await runWith(/destroy/, 3)).toEqual({ code: 3, left: ["own-1", "own-2"], warnings });
});

it("removes a copy whose creation was not confirmed", async () => {
  expect(await runWith(/restore/, 0)).toMatchObject({ code: 125, left: ["own-1", "own-2"] });
});
