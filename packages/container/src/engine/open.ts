import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { DOCKER_ENGINE_OPTIONS } from "../known-options.js";
import type { DockerEngine, DockerEngineOptions } from "./types.js";

/**
 * Loads the client for a Docker Engine's images. It does not connect yet.
 *
 * @example
 * ```ts
 * const engine = await openDockerEngine({ socket: "/run/podman/podman.sock", owner: "n1" });
 * console.log(await engine.check());
 * ```
 */
export async function openDockerEngine(options: DockerEngineOptions): Promise<DockerEngine> {
  warnOfUnknownOptions("openDockerEngine", options, DOCKER_ENGINE_OPTIONS);
  const { Engine } = await import("./engine.js");
  return new Engine(options);
}
