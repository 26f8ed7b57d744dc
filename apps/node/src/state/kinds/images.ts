/** Record kinds for container images. */
export const IMAGE_KINDS = {} as const;
