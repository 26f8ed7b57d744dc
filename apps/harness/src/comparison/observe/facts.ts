/** Observed values by subject, such as a container or a port, and then by aspect. */
export type Facts = Record<string, Record<string, string>>;

/** An aspect in which the two sides disagree. A value is undefined if that side lacks the aspect. */
export interface Difference {
  readonly subject: string;
  readonly aspect: string;
  readonly docker: string | undefined;
  readonly flotilla: string | undefined;
}

/** Combines the facts of several observers. */
export function merge(...parts: readonly Facts[]): Facts {
  const all: Facts = {};
  for (const [subject, aspects] of parts.flatMap((part) => Object.entries(part))) {
    all[subject] = { ...all[subject], ...aspects };
  }
  return all;
}

/** Lists the aspects that differ, including those that only one side has. */
export function differencesOf(docker: Facts, flotilla: Facts): Difference[] {
  const pairs = Object.entries(merge(docker, flotilla)).flatMap(([subject, aspects]) =>
    Object.keys(aspects).map((aspect) => ({
      subject,
      aspect,
      docker: docker[subject]?.[aspect],
      flotilla: flotilla[subject]?.[aspect],
    })),
  );
  return pairs.filter((pair) => pair.docker !== pair.flotilla);
}
