/** Settings for container images. */
export const IMAGE_OPTIONS = {} as const;
