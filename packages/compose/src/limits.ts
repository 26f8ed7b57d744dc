/** The limits of `loadProject`. Input beyond one is refused with the code `too-large`. */
export const LIMITS = {
  /** Bytes in one Compose file or environment file. */
  fileBytes: 2_097_152,
  /** Files that one project reads. Each use of a file and each further YAML document counts. */
  files: 1000,
  /** Nesting of YAML collections, `${...}` expressions, `extends` and `include`. */
  depth: 64,
  /** Values in a project after aliases, `extends` and port ranges are expanded. */
  values: 500_000,
  /** Characters in a project after aliases and variables are expanded. */
  characters: 33_554_432,
} as const;
