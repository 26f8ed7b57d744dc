import type { Request } from "../../plan/request.js";
import type { Handler } from "./handler.js";
import { lifecycleHandler } from "./lifecycle.js";
import { removalHandler } from "./removal.js";
import { rollbackHandler } from "./rollback.js";
import { upHandler } from "./up.js";

/** Returns the handler of a request's action. */
export function handlerOf({ action }: Pick<Request, "action">): Handler<Request> {
  switch (action) {
    case "up":
      return upHandler;
    case "rollback":
      return rollbackHandler;
    case "down":
    case "rm":
      return removalHandler;
    case "start":
    case "stop":
    case "restart":
      return lifecycleHandler;
  }
}
