/** Record kinds for secrets and config files. */
export const SECRET_KINDS = {} as const;
