export const KNOWN_DIFFERENCES: readonly string[] = [];
