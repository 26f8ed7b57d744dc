import type { Acceptance } from "./api/consequences.js";
import type { Autoscaler, PutAutoscale, PutScale, ScalePlan } from "./api/scaling.js";
import { type CallOptions, call } from "./call.js";
import type { Connection } from "./connection.js";

/** Each new instance is validated and pinned before the response, in milliseconds. */
const SCALE_MS = 600_000;

/** Calls for the number of instances. */
export class ScalingClient {
  readonly connection: Connection;

  constructor(connection: Connection) {
    this.connection = connection;
  }

  /** Returns the changes that {@link ScalingClient.scale} would make. */
  plan(template: string, count: number, options: CallOptions = {}): Promise<ScalePlan> {
    const input = { ...options, parameters: { name: template }, query: { count } };
    return call(this.connection, "GET /flotilla/v1/units/:name/scale", input);
  }

  /** Sets the number of instances of a template. */
  scale(template: string, body: PutScale, options: CallOptions = {}): Promise<ScalePlan> {
    const input = { ...options, parameters: { name: template }, body, timeoutMs: SCALE_MS };
    return call(this.connection, "PUT /flotilla/v1/units/:name/scale", input);
  }

  /** Lists the autoscaled templates. */
  autoscalers(options: CallOptions = {}): Promise<Autoscaler[]> {
    return call(this.connection, "GET /flotilla/v1/autoscalers", options);
  }

  /** Sets a template's autoscaling policy, or changes the given fields of it. */
  setPolicy(
    template: string,
    body: PutAutoscale & Acceptance,
    options: CallOptions = {},
  ): Promise<Autoscaler> {
    const input = { ...options, parameters: { name: template }, body, timeoutMs: SCALE_MS };
    return call(this.connection, "PUT /flotilla/v1/autoscalers/:name", input);
  }

  /** Removes a policy that {@link ScalingClient.setPolicy} set. */
  async removePolicy(template: string, options: CallOptions = {}): Promise<void> {
    const input = { ...options, parameters: { name: template } };
    await call(this.connection, "DELETE /flotilla/v1/autoscalers/:name", input);
  }
}
