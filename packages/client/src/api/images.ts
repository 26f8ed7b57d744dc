/** Routes for container images. */
export type ImageRoutes = Record<never, never>;
