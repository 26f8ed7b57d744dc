import { expect, it } from "vitest";
import { canRunWiki, startWiki } from "./nightly-wiki.js";

it.runIf(canRunWiki)(
  "one printed command undoes a nightly pull and up -d that has damaged the data",
  { timeout: 1_500_000 },
  async () => {
    const { wiki, contents, write, nightlyWith } = await startWiki();

    // The first release passes its health check, so only the user finds the damage.
    const first = await write();
    const succeeded = await nightlyWith("silent");
    expect(succeeded.code, succeeded.stdout).toBe(0);
    const [, printed] = /^To undo this up, with its data: (.*)$/m.exec(succeeded.stdout);
    await wiki.ok(`echo y | ${printed}`);
    expect(await contents()).toBe(first);

    // The output of one that fails ends with the command.
    const second = await write();
    const failed = await nightlyWith("crashing");
    const ending = /run (flotilla .* --data \d+)\n$/;
    expect(failed).toMatchObject({ code: 1, stdout: expect.stringMatching(ending) });
    const [, command] = ending.exec(failed.stdout);

    // The next night's run takes no checkpoint, and prints the same way back.
    const repeated = await wiki.run("flotilla compose pull && flotilla compose up -d 2>&1");
    expect(repeated).toMatchObject({ code: 1, stdout: expect.stringContaining(command) });
    await wiki.ok(`echo y | ${command}`);
    expect(await contents()).toBe(second);
  },
);
