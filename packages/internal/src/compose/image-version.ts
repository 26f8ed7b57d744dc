/** The facts by which people tell the images of one tag apart. */
interface Version {
  readonly label?: string;
  readonly createdAt?: number;
}

/** An image of a service. */
interface Image {
  readonly service: string;
  readonly image?: string;
  readonly digest?: string;
  readonly version?: Version;
}

/** Reproducible builds state a date around 1970 or 1980, which says nothing. */
const EARLIEST_MS = Date.UTC(2000, 0);
const LABEL_LENGTH_MAX = 40;

/**
 * Names an image by the first fact that tells it from the `others` of its service and tag: its version label, or
 * the time of its build. Returns undefined if neither does. A rebuild or a base image can repeat a label.
 */
export function imageVersionName(
  own: Image,
  others: readonly Image[],
  formatTime: (ms: number) => string,
): string | undefined {
  const rivals = others.filter(
    ({ service, image, digest }) =>
      service === own.service && image === own.image && digest !== own.digest,
  );
  const labelOf = ({ version }: Image): string | undefined =>
    version?.label?.slice(0, LABEL_LENGTH_MAX);
  const buildOf = ({ version: { createdAt = 0 } = {} }: Image): string | undefined =>
    createdAt < EARLIEST_MS ? undefined : `built ${formatTime(createdAt)}`;

  for (const nameOf of [labelOf, buildOf]) {
    const name = nameOf(own);
    if (name && !rivals.some((rival) => nameOf(rival) === name)) return name;
  }
  return undefined;
}
