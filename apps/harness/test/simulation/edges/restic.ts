// One restic repository, in memory, which every machine reaches.
import { buffer } from "node:stream/consumers";
import { type Packed, pack } from "../kernel/disk.js";
import type { Program } from "../kernel/host.js";

const BACKUP_MS = 2_000;

const bytesOf = ({ data, ballast, entries }: Packed): number =>
  entries.reduce((sum, [, child]) => sum + bytesOf(child), data.length + ballast);

export class Repository {
  #exists = false;
  readonly #passwords: string[] = [];
  readonly #snapshots = new Map<string, { tags: string[]; tree: Packed }>();

  /** The daemon starts restic through `setpriv` and other wrappers, one of which mounts the data. */
  readonly programs: Record<string, Program> = {
    restic: ({ stdout }) => void stdout.write("restic 0.16.4 compiled with go1.22\n"),
    setpriv: async (call) => {
      const mount = call.args.findIndex((word) => word.startsWith("mount --rbind"));
      const source = mount === -1 ? undefined : call.args[mount + 2];
      const args = call.args.slice(call.args.lastIndexOf("restic") + 1);
      await call.process.sleep(200);
      const result = await this.#run({ ...call, args }, source);
      if (result !== undefined) call.stdout.write(`${JSON.stringify(result)}\n`);
    },
  };

  async #run({ args, env, stdin, stdout, process }, source: string | undefined) {
    const { disk, kernel } = process.host;
    const after = (option: string) => args.filter((_, index) => args[index - 1] === option);
    const named = [...this.#snapshots.keys()].filter((id) => args.includes(id));
    const { tree } = this.#snapshots.get(named[0]) ?? {};
    const password = env.RESTIC_PASSWORD;
    if (args[0] === "init") {
      this.#exists = true;
      return void this.#passwords.push(password);
    }
    if (!this.#exists) throw new Error("Fatal: repository does not exist: no such file");
    if (!this.#passwords.includes(password))
      throw new Error("Fatal: wrong password or no key found");
    if (/^(restore|stats|dump)$/.test(args[0]) && !tree) throw new Error("Fatal: no such snapshot");
    switch (args[0]) {
      case "cat":
        return { id: "5".repeat(64) };
      case "key":
        if (args[1] === "add") this.#passwords.push(disk.text(after("--new-password-file")[0]));
        return this.#passwords.map((one, index) => ({ id: `${index}`, current: one === password }));
      case "backup": {
        const data = source ? "" : (await buffer(stdin)).toString("base64");
        const saved = source
          ? pack(disk.get(source))
          : { type: "file", data, ballast: 0, entries: [] };
        await process.sleep(BACKUP_MS);
        const id = kernel.random.bytes(32).toString("hex");
        this.#snapshots.set(id, { tags: after("--tag"), tree: saved });
        return { snapshot_id: id, total_bytes_processed: bytesOf(saved) };
      }
      case "snapshots":
        // The daemon gives each snapshot of files a path of its own.
        return [...this.#snapshots].map(([id, { tags }]) => ({ id, tags, paths: [`/${id}`] }));
      case "stats":
        return { total_size: bytesOf(tree) };
      case "restore":
        await process.sleep(BACKUP_MS);
        return disk.unpack(tree.type === "file" ? `${source}/content` : source, tree);
      case "dump":
        return void stdout.write(Buffer.from(tree.data, "base64"));
      case "forget":
        for (const id of named) this.#snapshots.delete(id);
        return;
      case "find":
      case "check":
      case "unlock":
        return;
      default:
        throw kernel.unsupported(`restic ${args[0]}`);
    }
  }
}
