import { PREFIX } from "../names.js";
import { type KnownTable, parseListing, planUpdate, type Table, withTable } from "../plan/table.js";
import type { Run } from "./commands.js";

/** The host's nftables table. Each call changes it in one transaction. Calls must not overlap. */
export class Firewall {
  /** Counts the transactions that have succeeded. */
  transactions = 0;
  readonly #run: Run;
  /** The table that was last written. Undefined at first and after a failure. */
  #written: Table | undefined;
  /** How nft listed each object at the last repair, unless an update has changed it since. */
  #listings = new Map<string, string>();

  constructor(run: Run) {
    this.#run = run;
  }

  /** Writes what differs from the last call, and runs no program if nothing does. */
  async update(table: Table): Promise<void> {
    if (this.#written === undefined) return await this.repair(table);
    const { commands, changed } = planUpdate(this.#written, table);
    if (commands.length === 0) return;
    for (const id of changed) this.#listings.delete(id);
    this.#written = undefined;
    try {
      // Without `add table`, this fails if another program has deleted the table.
      await this.#write(`${commands.join("\n")}\n`);
      this.#written = table;
    } catch {
      await this.repair(table);
    }
  }

  /** Also rewrites each object that is not known to be intact, and deletes those that do not belong. */
  async repair(table: Table): Promise<void> {
    const written = this.#written;
    this.#written = undefined;
    // If the listing fails for another reason than a missing table, so does the write.
    const listing = await this.#list().catch(() => "");
    const known: KnownTable = new Map(
      [...parseListing(listing)].map(([id, text]) => [
        id,
        text === this.#listings.get(id) ? written?.get(id) : undefined,
      ]),
    );
    const { commands } = planUpdate(known, table);
    if (commands.length > 0 || listing.includes("flags dormant")) {
      await this.#write(withTable(commands));
      this.#listings = parseListing(await this.#list());
    }
    this.#written = table;
  }

  async #write(commands: string): Promise<void> {
    await this.#run(["nft", "-f", "-"], commands);
    this.transactions++;
  }

  #list(): Promise<string> {
    return this.#run(["nft", "--stateless", "list", "table", "inet", PREFIX]);
  }
}
