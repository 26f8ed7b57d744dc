// Finds the jobs that still save Docker's old copy of a volume that has moved.
import type { KnownFinding } from "@flotilla/client";
import { placeOf, readJobFiles, readsOldData } from "@flotilla/internal/host-jobs";
import { askDocker, volumesInDocker } from "./docker-containers.js";
import { movedVolumes } from "./docker-guard.js";

/** Reports each file of a cron job or systemd service that reads such a copy, with all its lines. */
export async function oldDataFindings(machine: string): Promise<KnownFinding[]> {
  const moved = await movedVolumes();
  if (moved.length === 0) return [];
  const info = await askDocker<{ DockerRootDir: string }>("GET", "/info").catch(() => undefined);
  const data = {
    dockerRoot: info?.DockerRootDir ?? "/var/lib/docker",
    movedVolumes: moved,
    stayingVolumes: (await volumesInDocker()).filter((name) => !moved.includes(name)),
  };

  return (await readJobFiles("/")).flatMap((file): KnownFinding | [] => {
    const numbers = file.lines
      .filter(({ text }) => readsOldData(text, data))
      .map(({ number }) => number);
    const [first, ...others] = numbers;
    if (first === undefined) return [];
    const also = others.length > 0 ? `; so do the lines ${others.join(", ")}` : "";
    return {
      severity: "warning",
      code: "script-reads-old-data",
      where: machine,
      what: `${placeOf(file, first)} reads Docker's volume directory, which has the data from before the move${also}`,
      hint: "turn on backups with flotilla backup configure, or read the volume with docker run -v VOLUME:/data",
    };
  });
}
