import { spawnSync } from "node:child_process";
import { cpSync, existsSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestHost, waitFor } from "@flotilla/test-support";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { RealProcess } from "../../src/index.js";
import { runOn } from "../network/cluster.js";
import type { Application } from "./application.js";

const STORAGE = join(REPOSITORY, ".cache/application-images/registry");

const hasImage = (name: string) =>
  existsSync(join(STORAGE, "docker/registry/v2/repositories", name, "_manifests/tags/2"));
const hasProgram = (name: string) => spawnSync("sh", ["-c", `command -v ${name}`]).status === 0;

/** Whether an application's images and programs are installed. If not, it prints the reason. */
export function isInstalled(
  { name, images, programs = [] }: Pick<Application, "name" | "images" | "programs">,
  ...more: string[]
) {
  const missing = [
    ...images.filter((image) => !hasImage(image)).map((image) => `the image ${image}`),
    ...["docker-registry", "curl", ...programs, ...more].filter((each) => !hasProgram(each)),
  ];
  if (missing.length === 0) return true;
  console.warn(
    `skipped: ${name} needs ${missing.join(", ")}; ` +
      "run `npm run conformance:fetch` and scripts/install-test-tools.sh --full",
  );
  return false;
}

/** Gives a test its own tags of the images, in `directory`. {@link serveImages} takes that as its `storage`. */
export function withOwnTags(directory: string) {
  const [own, shared] = [directory, STORAGE].map((root) => join(root, "docker/registry/v2"));
  cpSync(join(shared, "repositories"), join(own, "repositories"), { recursive: true });
  symlinkSync(join(shared, "blobs"), join(own, "blobs"));
  return {
    storage: directory,
    /** Makes `tag` name the image that the tag `to` has. */
    move(image: string, tag: string, to: string): void {
      const tags = join(own, "repositories", image, "_manifests/tags");
      cpSync(join(tags, to), join(tags, tag), { recursive: true });
    },
  };
}

/** Serves the images, read-only, on port 5000 of a host. Its files go into `directory`. */
export async function serveImages(
  host: Pick<TestHost, "enter">,
  directory: string,
  address = "127.0.0.1",
  storage = STORAGE,
): Promise<RealProcess> {
  const settings = join(directory, "registry.yml");
  const maintenance = { readonly: { enabled: true }, uploadpurging: { enabled: false } };
  writeFileSync(
    settings,
    JSON.stringify({
      version: "0.1",
      storage: { filesystem: { rootdirectory: storage }, maintenance },
      http: { addr: `${address}:5000` },
    }),
  );
  const [command, ...args] = [...host.enter, "docker-registry", "serve", settings];
  const registry = new RealProcess({ command, args, log: join(directory, "registry.log") });
  const answers = async () => (await runOn(host, "curl", "-f", "127.0.0.1:5000/v2/")).code === 0;
  await waitFor("the image registry", answers, { intervalMs: 200 }).catch(async (error) => {
    await registry.kill();
    throw error;
  });
  return registry;
}
