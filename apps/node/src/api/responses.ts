import type { ServerResponse } from "node:http";
import type { Route, Routes } from "@flotilla/client";

declare const BODY: unique symbol;
declare const RESULT: unique symbol;

/** A response whose JSON body must be a `T`. The mark exists only for the type checker. */
export interface JsonResponse<T> extends ServerResponse {
  readonly [BODY]: (body: T) => void;
}

/** A response that streams a job, whose result must be a `T`. */
export interface JobResponse<T> extends ServerResponse {
  readonly [RESULT]: (result: T) => void;
}

/** The API's lists are mutable arrays for clients, but a handler may send a readonly one. */
type Sent<T> = T extends (infer Item)[] ? readonly Item[] : T;

type ResultOf<Line> = Line extends { type: "done"; result: infer Result } ? Result : never;

/** The response of a route, as `Routes` declares it. Routes between machines may send any JSON. */
export type ResponseOf<R> = [R] extends [Route]
  ? Routes[R] extends { stream: string }
    ? JobResponse<ResultOf<Routes[R]["gives"]>>
    : JsonResponse<Sent<Routes[R]["gives"]>>
  : JsonResponse<unknown> & JobResponse<unknown>;
