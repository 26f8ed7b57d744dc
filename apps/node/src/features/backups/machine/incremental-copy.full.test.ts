import { existsSync } from "node:fs";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { installedBuilds } from "../../../../../../scripts/tested-programs.mjs";
import { canSave, startBackupMachine } from "../../../../test/support/backup-machine.js";
import { RESERVE_BYTES } from "../../volumes/index.js";
import { isAmong, listSnapshots, withoutIncomplete } from "../restic/snapshots.js";
import { Skeletons } from "./skeletons.js";

const { signal } = new AbortController();

/** Nine files of 1 MiB, which only their inodes tell apart, and some odd ones. */
const TREE = `cd data; mkdir a b c a/deep
for file in a/1 a/2 a/deep/3 b/1 b/2 b/3 c/1 c/2 c/3; do head -c 1M /dev/urandom >$file; done
touch -d @1000000000.123456789 ?/? a/deep/3; ln a/1 b/hard; ln -s /etc a/soft; mkfifo c/fifo; : >empty
echo odd >"$(printf 'odd \\377\\nname')"; echo old >old; touch -d @-1.25 old; echo program >program
chown 70:71 a/2; chmod 6750 a/2; setfattr -n user.a -v 1 a/2 b .
setfattr -n security.capability -v 0x0100000200040000000000000000000000000000 program`;

const MANIFEST = `{ find . -type d -printf '%p %m %U:%G %.17T@\\n' -o -printf '%p %y %m %U:%G %n %s %T@ %l\\n'
find . -type f -exec md5sum {} +; getfattr -Rhd -m - -e hex . | awk '/^# file/ { file = $0 } /=/ { print file, $0 }'; } | sort`;

async function start(options = {}) {
  const machine = await startBackupMachine(options);
  const { sh, hooks, save, restore } = machine;

  /** Changes the files, and waits until a copy trusts their times. */
  async function change(script: string) {
    sh(script);
    const settledAt = Date.now() + 2_100;
    await waitFor("the files' times to be old", () => Date.now() > settledAt);
  }

  /** Checks that a backup restores the files as they were at the freeze. Returns the MiB of its local copy. */
  async function backUp() {
    let frozen: string;
    let copied: number;
    hooks.freeze = () => {
      frozen = sh(`cd data; ${MANIFEST}`);
    };
    hooks.upload = () => {
      copied = Number.parseInt(sh("du -sk node/backups/scratch"), 10) >> 10;
    };
    const restored = await restore((await save()).data);
    expect(sh(`cd ${restored}; ${MANIFEST}`)).toBe(frozen);
    return copied;
  }

  await change(TREE);
  return { ...machine, change, backUp };
}

describe.runIf(canSave).each(installedBuilds("restic"))(
  "a frozen item with restic $version",
  { timeout: 600_000 },
  ({ PATH }) => {
    beforeAll(() => void vi.stubEnv("PATH", PATH));
    afterAll(() => void vi.unstubAllEnvs());

    it("copies only what has changed, and restores as it was at the freeze", async () => {
      const { backUp, change, hooks, steps, sh } = await start();
      expect([await backUp(), await backUp()]).toEqual([9, 0]);
      expect(Number.parseInt(sh("du -sk node/backups/skeletons"), 10)).toBeLessThan(200);

      await change(
        "cd data; echo new 1<>a/deep/3; touch -r a/1 a/deep/3; rm c/3; setfattr -x user.a .",
      );
      expect(await backUp()).toBe(1);

      await change("cd data; mv b x; mv c b; mv x c; rm -r a/deep; echo file >a/deep");
      expect(await backUp()).toBe(6);

      hooks.thaw = () => sh("cd data; echo late >a/2; echo late >a/new; rm -r b");
      expect(await backUp()).toBe(0);
      expect(steps).toEqual(["flush", "freeze", "thaw", "upload", "confirm"]);
    });

    it("keeps its skeleton through a failed upload and a stop of its writer, but not without its snapshot", async () => {
      const { backUp, change, hooks, save, writerStops, restic, parents } = await start();
      await backUp();
      await change("echo new >>data/c/1");
      hooks.upload = () => Promise.reject(new Error("unreachable"));
      expect((await save()).data.error).toBe("unreachable");
      writerStops.running = () => [];
      expect(await backUp()).toBe(1);

      await restic.run(["forget", parents["volume:data"]], { signal });
      delete parents["volume:data"];
      expect(await backUp()).toBe(9);
    });

    it("rejects a snapshot for which restic has read a placeholder, and then starts afresh", async () => {
      const { backUp, save, sh } = await start();
      await backUp();
      sh("touch node/backups/skeletons/*/tree/c/1");
      expect((await save()).data.incomplete).toContain("13 of 14 unchanged files");
      expect(await backUp()).toBe(9);
    });

    it("never offers such a snapshot for a restore, even if its rejection is not saved", async () => {
      const { save, sh, hooks, restic } = await start();
      const good = [(await save()).data.snapshot, (await save()).data.snapshot];
      sh("touch node/backups/skeletons/*/tree/c/1");
      hooks.draft = () => Promise.reject(new Error("crashed"));
      expect((await save()).data.incomplete).toContain("unchanged files");

      const offered = withoutIncomplete(await listSnapshots(restic, signal), []);
      const ofData = offered.filter(({ item }) => item === "volume:data");
      expect(ofData.map((one) => isAmong(one, good))).toEqual([true, true]);
    });

    it("uploads nothing during the freeze although the files do not fit on the disk", async () => {
      const { backUp, steps, pathOf } = await start({ diskBytes: RESERVE_BYTES + (9 << 20) });
      expect(await backUp()).toBe(1);
      expect(steps).toEqual(["draft", "draft", "flush", "freeze", "thaw", "upload", "confirm"]);

      const skeletons = new Skeletons(pathOf("node"));
      const isKeptAfter = async (days: number) => {
        await skeletons.sweep(Date.now() + days * 86_400_000);
        return existsSync(skeletons.directoryOf("volume:data"));
      };
      expect([await isKeptAfter(31), await isKeptAfter(41)]).toEqual([true, false]);
    });
  },
);
