/** Routes for secrets and config files. */
export type SecretRoutes = Record<never, never>;
