/** Selects a Docker Engine, or Podman's compatible service, on this machine. */
export interface DockerEngineOptions {
  /** The absolute path of the engine's unix socket. There is no default. */
  readonly socket: string;
  /**
   * Labels the containers and names the images, such as the machine's ID. Lower-case letters and
   * digits. Containers and images of other owners are never touched.
   */
  readonly owner: string;
}

/** An image in the caller's store. */
export interface EngineImage {
  /** The digest of the manifest. */
  readonly digest: string;
  /** The digest of the configuration. */
  readonly id: string;
}

/** The images of one owner in a Docker Engine. Calls reject with a `ContainerError`. */
export interface DockerEngine {
  /** Returns the engine's version. Rejects if it cannot be reached or cannot run units. */
  check(signal?: AbortSignal): Promise<string>;
  /** The tag that an image must have in the archive for `load`. */
  tagOf(digest: string): string;
  /** Returns the value for `ContainerRoot.engineImage`, or undefined if the image is not loaded. */
  find(image: EngineImage, signal?: AbortSignal): Promise<string | undefined>;
  /** Loads an archive in the format of `docker save`. */
  load(archive: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void>;
  /** Lists the manifest digests of the loaded images. */
  images(): Promise<string[]>;
  /** Removes an image's tag, and the image if it has no other. Rejects if a container uses it. */
  removeImage(digest: string): Promise<void>;
}
