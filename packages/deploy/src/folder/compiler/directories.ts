/** The directories of a system's service manager, by specifier. */
export const DIRECTORIES = {
  h: "/root",
  t: "/run",
  C: "/var/cache",
  E: "/etc",
  L: "/var/log",
  S: "/var/lib",
} as const;

/** The value of `%D` for a user's service manager. */
export const DATA_DIRECTORY = "%h/.local/share";
