import { connect, textOf } from "@flotilla/kv-client";
import { acquireLock, put, transaction } from "@flotilla/kv-client/recipes";

const kv = connect({ endpoints: process.argv.slice(2) });
const lock = await acquireLock(kv, "locks/invoices");
try {
  const next = Number(textOf(await kv.get("invoices/last")) ?? 0) + 1;
  const write = transaction(kv)
    .when(lock.guard())
    .do(put("invoices/last", `${next}`));
  if (!(await write.commit()).succeeded) throw new Error("the lock was lost");
  console.log(`invoice ${next}`);
} finally {
  await lock.release();
  await kv.close();
}
