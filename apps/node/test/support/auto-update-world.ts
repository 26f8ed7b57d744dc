import { isActiveDeployment } from "@flotilla/client/internal";
import { autoUpdateFindings } from "../../src/features/auto-updates/findings.js";
import { otherWritersRecorder } from "../../src/features/auto-updates/other-writers.js";
import { Updater } from "../../src/features/auto-updates/updater.js";
import { describeDeployment } from "../../src/features/deployments/api/progress.js";
import { projectData } from "../../src/features/deployments/checkpoints/project-data.js";
import { pinnedImages } from "../../src/features/images/pins.js";
import { imageTags } from "../../src/features/images/tags.js";
import { launchOf } from "../../src/state/runs/launch.js";
import { startCheckpointWorld } from "./checkpoint-world.js";
import { IMAGE, service } from "./deployment-world.js";
import { digestOf } from "./image-state.js";
import { withImages } from "./image-world.js";

export const TAG = "registry.example/app:1";
export const [SECOND, THIRD] = [digestOf("2"), digestOf("3")];
const HOUR_MS = 3_600_000;

export function app(name: string, setting?: string, more = {}) {
  const one = service(name, { lines: "HealthCmd=true", ...more });
  const line = setting ? `AutoUpdate=${setting}\n` : "";
  return { ...one, content: one.content.replace("localhost/base", `${TAG}\nPull=missing`) + line };
}

/** `registry.digest` is the registry's tag, unless `registry.tags` has a digest or an error for it. `registry.contents` has the digests whose images are another's, and `registry.lacks` is one that only the cluster has. */
export async function startWatching(services, more = {}) {
  const world = await withImages(await startCheckpointWorld());
  await world.pushImage(TAG, IMAGE);
  await world.up(services, more);
  world.write("one");
  const meanwhile = async () => {};
  const registry = {
    digest: IMAGE,
    tags: {},
    checks: 0,
    error: undefined,
    contents: {},
    meanwhile,
  };
  const tags = imageTags({
    view: world.view,
    writer: world.images,
    imagesOf: () => undefined,
    holdersOf: () => [],
    async askRegistry(reference, _signal, _own, credentials) {
      registry.checks++;
      registry.credentials = credentials;
      await registry.meanwhile();
      if (registry.error) throw registry.error;
      const own = registry.tags[reference];
      if (own instanceof Error) throw own;
      return { digest: own ?? registry.digest };
    },
    async manifestsOf({ digest, skipsStore }) {
      if (skipsStore && registry.lacks === digest) throw new Error("manifest unknown");
      return [
        { platform: "linux/amd64", digest: registry.contents[digest] ?? digest },
        { platform: "linux/s390x", digest },
      ];
    },
    cluster: () => ({
      pull: ({ reference }) => world.pushImage(undefined, reference.split("@")[1]),
    }),
  });
  Object.assign(world.imageTags, tags);
  /** The OCI `config` of images, by digest. */
  const configs = {};
  let nowMs = Date.UTC(2030, 0, 1, 0, 10);
  const deploymentsOf = (project) =>
    world.deployments.list(project).map((one) => describeDeployment(one, world));
  const options = {
    ...world,
    tags,
    configOf: async (digest) => configs[digest] ?? {},
    deploymentsOf,
    dataOf: (project) => projectData(project, world),
    now: () => nowMs,
    signal: new AbortController().signal,
  };
  const step = () => new Updater(options, "shop", world.leadership()).step();
  const recordWriters = otherWritersRecorder(options);
  const beforePlan = () => recordWriters(world.leadership());
  await step();
  async function nextHour(eachTick = async () => {}) {
    world.events.length = 0;
    nowMs += HOUR_MS;
    do {
      await step();
      await eachTick();
      await beforePlan();
      await world.tick();
      await world.view.refresh();
    } while (
      [...world.view.records.checkpoint.values()].some(({ value }) => value.staged) ||
      world.view.records.autoUpdate.get("shop")?.value.attempt ||
      deploymentsOf("shop").some(isActiveDeployment)
    );
  }
  const digests = () =>
    new Set(Object.values(world.files()).flatMap((one) => pinnedImages(one).get(TAG) ?? []));
  /** Fails the first container that starts with this digest, before it is healthy. */
  const failing =
    (digest: string, unit = "shop-web@1.service") =>
    async () => {
      const { content, hash } = world.view.units.get(unit).value;
      const state = world.view.states.get(unit)?.get("m1")?.value;
      if (!content.includes(digest) || state?.hash !== hash || state.health !== "starting") return;
      const ended = launchOf(world.view, unit);
      await world.put("state", `${unit}/m1`, { ...state, active: "failed", ended });
    };
  /** Records that a container has exited by itself. */
  async function exit(unit: string, code: number) {
    const lastRun = { launch: launchOf(world.view, unit), exit: { code, failed: code !== 0 } };
    await world.put("desired", unit, { ...world.view.desired.get(unit).value, lastRun });
    const state = world.view.states.get(unit).get("m1").value;
    const active = code === 0 ? "inactive" : "failed";
    await world.put("state", `${unit}/m1`, { ...state, active, ended: lastRun.launch });
  }
  return {
    ...world,
    exit,
    beforePlan,
    registry,
    configs,
    step,
    nextHour,
    digests,
    failing,
    findings: () => autoUpdateFindings(world.view),
  };
}
