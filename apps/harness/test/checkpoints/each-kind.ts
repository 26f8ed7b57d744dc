import { closeSync, openSync, readdirSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import type { NetworkCluster } from "../network/cluster.js";
import { runIn } from "../observe.js";

/** Each start adds its version to every place. */
const noting = (version: number, paths: string, more: object) =>
  script(`for to in ${paths}; do echo ${version} >>$to; done; exec sleep 9999`, more);
const model = (version: number) => ({
  services: {
    migrate: script(`echo ${version} >>/named/job`, { volumes: ["named:/named"] }),
    app: noting(version, "/data/log /anonymous/log /cache/log /app.db", {
      volumes: ["./data:/data", "/anonymous", "cache:/cache", "./app.db:/app.db", "named:/named"],
      depends_on: { migrate: { condition: "service_completed_successfully" } },
    }),
    main: noting(version, "/pod/main", { volumes: ["pod:/pod"] }),
    mate: noting(version, "/pod/mate", {
      volumes: ["pod:/pod"],
      network_mode: "service:main",
    }),
    nightly: script(`echo ${version}`, { "x-flotilla": { schedule: "2099-01-01" } }),
  },
  volumes: { named: {}, pod: {}, cache: { "x-flotilla": { checkpoint: false } } },
});

/** Upgrades a project with a checkpoint, rolls it back with its data, and undoes that. */
export async function expectEachKindRolledBack(
  cluster: NetworkCluster,
  { isLimited }: { isLimited: boolean },
): Promise<void> {
  const files = { "data/log": "", "app.db": "" };
  const project = shellProject(cluster, "kinds", model(1), files, { isLimited });
  const holds = (expected: object) =>
    waitFor(`the data ${JSON.stringify(expected)}`, async () => {
      const read = async (service: string, paths: string) =>
        (await runIn(cluster.api, `kinds-${service}@1`, `cat ${paths}`)).replaceAll("\n", "");
      expect({
        app: await read("app", "/data/log /anonymous/log /app.db /named/job"),
        cache: await read("app", "/cache/log"),
        pod: await read("mate", "/pod/mate"),
      }).toEqual(expected);
      return true;
    });

  await project.ok("flotilla compose up");
  project.write(model(2));
  await project.ok("flotilla compose up --checkpoint");

  // A program of the host writes to a managed volume throughout the rollback.
  const named = (await cluster.api.volumes.list()).find(({ name }) => name === "kinds_named");
  const { volumes } = await cluster.api.volumes.importDirectory(named.machine);
  const upload = openSync(join(volumes, named.name, named.id, "upload"), "a");
  const output = await project.ok("flotilla compose rollback --data --yes 2>&1");
  writeSync(upload, "late");
  closeSync(upload);
  const [, kept] = /some files of kinds_named .* as (\S+)/.exec(output);
  expect(readdirSync(kept)).toEqual(["upload"]);
  expect(readFileSync(join(kept, "upload"), "utf8")).toBe("late");

  expect(output).toMatch(/skip +\S+_cache +it has checkpoint: false/);
  expect(output).toMatch(/with a part of its data.*\nNot restored: \S+_cache\n$/s);
  // The job does not run again.
  await holds({
    app: `${"11".repeat(3)}1`,
    cache: expect.stringMatching(/^1+21$/),
    pod: "11",
  });
  if (!isLimited)
    expect(project.read("data/log") + project.read("app.db")).toBe("1\n1\n".repeat(2));
  expect((await cluster.api.unit("kinds-nightly.timer")).desired).toBe("launched");

  const undone = await project.ok(`${/To undo it: (.*)/.exec(output)[1]} --yes 2>&1`);
  expect(undone).not.toContain("some files of");
  await holds({
    app: expect.stringMatching(/^(1+22){3}12$/),
    cache: expect.stringMatching(/^1+212$/),
    pod: expect.stringMatching(/^1+22$/),
  });
  await project.ok("flotilla compose down -v");
}
