// Subvolumes are directories, and a snapshot is a copy that takes no time and no space.
import { posix } from "node:path";
import { text } from "node:stream/consumers";
import { type Packed, pack } from "../kernel/disk.js";
import type { Program } from "../kernel/host.js";

const withoutBallast = (tree: Packed): Packed => ({
  ...tree,
  ballast: 0,
  entries: tree.entries.map(([name, child]) => [name, withoutBallast(child)]),
});

export const btrfs: Program = async ({ args, stdin, stdout, process }) => {
  const { disk, kernel } = process.host;
  const words = args.filter((word) => !word.startsWith("-"));
  const last = words.at(-1);
  switch (/^(send|receive)$/.test(words[0]) ? words[0] : `${words[0]} ${words[1]}`) {
    case "subvolume create":
      return void disk.create(last, "directory");
    case "subvolume snapshot":
      disk.create(last, "directory").isReadOnly = args.includes("-r");
      return disk.unpack(last, withoutBallast(pack(disk.get(words[2]))));
    case "subvolume delete":
      return disk.remove(last);
    case "property get":
      return void stdout.write(`ro=${disk.get(words[2]).isReadOnly === true}\n`);
    case "send":
      return void stdout.write(JSON.stringify([posix.basename(last), pack(disk.get(last))]));
    case "receive": {
      const [name, tree] = JSON.parse(await text(stdin));
      await process.sleep(20);
      disk.unpack(`${last}/${name}`, tree);
      disk.get(`${last}/${name}`).isReadOnly = true;
      return;
    }
    case "subvolume list":
    case "filesystem sync":
      return;
    default:
      throw kernel.unsupported(`btrfs ${args.join(" ")}`);
  }
};
