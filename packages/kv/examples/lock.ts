import { connect } from "@flotilla/kv/client";
import { acquireLock, put, transaction } from "@flotilla/kv/recipes";

await using kv = connect({ endpoints: process.argv.slice(2) });
await using lock = await acquireLock(kv, "locks/invoices"); // released at the end of the scope
const last = await kv.get("invoices/last");
const next = last ? Number(Buffer.from(last.value).toString()) + 1 : 1;
const write = transaction(kv)
  .when(lock.guard())
  .do(put("invoices/last", `${next}`));
if (!(await write.commit()).succeeded) throw new Error("the lock was lost");
console.log(`invoice ${next}`);
