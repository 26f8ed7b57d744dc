import { expect } from "vitest";
import { shellProject } from "../compose/project.js";
import { BUSYBOX, type NetworkCluster } from "../network/cluster.js";
import { runIn } from "../observe.js";

/** Each start notes its version in the volume that the image declares. Version 2 then fails. */
const Dockerfile = `FROM ${BUSYBOX}
ARG VERSION
ENV VERSION=$VERSION
VOLUME /data
CMD printf $VERSION >>/data/starts; test $VERSION != 2 && exec sleep 9999
`;
const model = (version: number, more = {}) => ({
  services: {
    app: {
      build: { context: ".", args: { VERSION: version } },
      stop_grace_period: "100ms",
      ...more,
    },
  },
});

/** Rebuilds an image under its tag, with versions that fail before and after they could write. */
export async function expectNoOldCodeOnNewData(cluster: NetworkCluster): Promise<void> {
  const project = shellProject(cluster, "migrated", model(1), { Dockerfile });
  const starts = () => runIn(cluster.api, "migrated-app@1", "cat /data/starts");
  const failedUp = (version: number, more = {}) => {
    project.write(model(version, more));
    return project.ok("! flotilla compose up --build 2>&1");
  };
  await project.ok("flotilla compose up");

  expect(await failedUp(3, { devices: ["/dev/no-such-device"] })).toContain("it keeps running");
  expect(await starts()).toBe("1");

  // Only the start finds that this path leads through a file.
  expect(await failedUp(3, { tmpfs: ["/bin/busybox/tmp"] })).toContain("it was rolled back");
  expect(await starts()).toBe("11");

  const output = await failedUp(2);
  expect(output).toMatch(/app +new version.*a newer image may have migrated the data in \/data/s);
  await project.ok(/to start the previous version .*, run (.*)/.exec(output)[1]);
  expect(await starts()).toBe("1121");

  const deploy = { update_config: { failure_action: "rollback" } };
  expect(await failedUp(2, { deploy })).toContain("it was rolled back");
  expect(await starts()).toBe("112121");
}
