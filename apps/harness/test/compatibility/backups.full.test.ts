import { describe, expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { isSince, RECORDED, unpack } from "./recorded/archive.js";
import { OF_MACHINES } from "./recorded/differences.js";
import { canOpenFixtures, expectWhole, LIMIT_MS } from "./recorded/expectations.js";
import { WITHOUT_INIT } from "./recorded/fill.js";
import { DATA, FixedSite, FLAGS } from "./recorded/site.js";

const BACKUP = "./shared/backup";
const INIT = ["init", "--foreground", ...FLAGS];
const READY = /^flotillad join /m;

describe.runIf(canOpenFixtures)("an empty machine", { timeout: LIMIT_MS }, () => {
  it("is restored from a snapshot of the store of 0.0.0", async () => {
    await using site = new FixedSite(REPOSITORY);
    // With another ID, the migrations would wait for the old machine.
    const recording = unpack(site, "0.0.0", [BACKUP, "./n1/flotilla/machine-id"]);
    const machine = await site.boot("n1");
    await machine.ok(
      `flotillad --data-dir=${DATA} ${WITHOUT_INIT.join(" ")} --restore=backup/store.db`,
    );
    await machine.start(...WITHOUT_INIT);
    await expectWhole(machine, "0.0.0", recording, { ignored: OF_MACHINES });
  });

  it("is restored from a snapshot of the store of 0.1.0, with its key and a volume's archive", async () => {
    await using site = new FixedSite(REPOSITORY);
    const recording = unpack(site, "0.1.0", [BACKUP]);
    const machine = await site.boot("n1");
    const sources = ["--restore=/srv/backup/store.db", "--cluster-key=/srv/backup/cluster.key"];
    await machine.launch([...INIT, ...sources], READY);
    // The store has neither the images' layers nor the volumes' files, so no container runs.
    const ignored = [...OF_MACHINES, /^api units.* current$/, /^api volumes \S+ machineUp$/];
    await expectWhole(machine, "0.1.0", recording, { ignored, hasContainers: false });

    await machine.ok("flotilla volume restore restored backup/plain.tar");
    const archive = await machine.ok(
      "flotilla volume backup restored - | tar -xO --wildcards '*rows'",
    );
    expect(archive).toBe("current\n");
  });

  it.each(RECORDED.filter((one) => isSince(one, "0.2.0")))(
    "is restored from the backup of %s",
    async (version) => {
      await using site = new FixedSite(REPOSITORY);
      const recording = unpack(site, version, [BACKUP, "./shared/ingress-ca.pem"]);
      const machine = await site.boot("n1");
      const sources = [
        "--restore-from=/srv/backup/repository",
        "--password-file=/srv/backup/password",
      ];
      await machine.launch([...INIT, ...sources], READY);
      // From a backup before 0.4.0, a path in place returns as a volume in the data directory.
      const paths = isSince(version, "0.4.0") ? [] : [/^api volumes \S+ path$/];
      await expectWhole(machine, version, recording, { ignored: [...OF_MACHINES, ...paths] });
    },
  );
});
