import { isWithin } from "@flotilla/internal";
import type { PreparationRequest } from "@flotilla/supervisor";
import { JobError } from "../../job-error.js";
import { parseUnit } from "../../state/units/unit-models.js";

/** Returns the names in one of an image's account files. */
export type ReadNames = (file: AccountFile) => Promise<readonly string[]>;

/** The files in which a container's runtime looks names up. */
export type AccountFile = "/etc/passwd" | "/etc/group";

/** Throws if a container is to run as a user or with a group that its image lacks. Numbers need no entry. */
export async function checkAccounts(
  { model, content }: PreparationRequest,
  read: ReadNames,
): Promise<void> {
  const { container } = model;
  if (container === undefined) return;
  const pod = container.pod && parseUnit(container.pod.unit, content).model?.pod;
  const { user, group, groups, binds, volumes, shares = [], secrets } = container;
  const mounted = [
    ...[...binds, ...volumes, ...shares, ...(pod?.binds ?? []), ...(pod?.volumes ?? [])].map(
      ({ destination }) => destination,
    ),
    ...secrets.flatMap(({ options: { target } }) => (typeof target === "string" ? target : [])),
  ];

  const lookups = [
    ["user", "/etc/passwd", [user]],
    ["group", "/etc/group", [group, ...groups]],
  ] as const;
  for (const [kind, file, wanted] of lookups) {
    const names = wanted.filter((name): name is string => !!name && !/^\d+$|%/.test(name));
    if (names.length === 0 || mounted.some((path) => isWithin(file, path))) continue;

    const known = await read(file);
    const unknown = names.find((name) => !known.includes(name));
    if (unknown === undefined) continue;
    throw new JobError(
      "not-found",
      `${kind} ${unknown} is not known in the container`,
      `name one that the image's ${file} has, or use a number`,
    );
  }
}
