import { expect, it, vi } from "vitest";
import { ClientError } from "./errors.js";
import { QueueTicket } from "./queue-ticket.js";

const request = { action: "restart" };
const busy = new ClientError("deployment-in-progress", "shop has a deployment");

/** Returns a ticket whose first three submissions are refused. */
function ticketWith(awaitTurn) {
  const submit = vi.fn(async () => {
    if (submit.mock.calls.length <= 3) throw busy;
    return { id: "accepted" };
  });
  return { submit, ticket: new QueueTicket({ deployments: { submit, awaitTurn } }, "shop") };
}

it("submits again at each turn until the cluster accepts", async () => {
  const { ticket } = ticketWith(async () => ({ isNext: true }));
  expect(await ticket.submitInTurn({ request })).toEqual({ id: "accepted" });
});

it("does not wait for a request that must follow a certain deployment", async () => {
  const { ticket, submit } = ticketWith(async () => ({ isNext: true }));
  await expect(ticket.submitInTurn({ request, after: "outdated" })).rejects.toBe(busy);
  expect(submit).toHaveBeenCalledTimes(1);
});
