import { abortable } from "@flotilla/internal";
import { type ImageSettings, imageSettings } from "../container/image-settings.js";
import { podSettings } from "../container/pod-process.js";
import type { Prepared } from "../preparation/hook.js";
import { describeFailure, type Preparation } from "../preparation/preparation.js";
import type { Preparer } from "../preparation/preparer.js";
import type { UnitDefinition } from "../unit.js";
import type { ExecSection } from "./protocol.js";

/** The outcome of a preparation, or its progress. */
export type PreparationEvent =
  | { readonly type: "progress"; readonly text: string }
  | { readonly type: "prepared"; readonly image: ImageSettings | undefined }
  | { readonly type: "prepare-failed"; readonly message: string };

/** Connects a service to its current preparation, if it has one. */
export class ServicePreparation {
  readonly #preparer: Preparer;
  readonly #log: (message: string) => void;
  #current: Preparation | undefined;
  #interrupt = new AbortController();

  constructor(preparer: Preparer, log: (message: string) => void) {
    this.#preparer = preparer;
    this.#log = log;
  }

  /** The results of the hooks. An adopted service may not have them yet. */
  get value(): Prepared | undefined {
    return this.#current?.value;
  }

  /** True between one run and the preparation of the next. */
  get isIdle(): boolean {
    return this.#current === undefined;
  }

  /** Runs the hooks for a start. `isCurrent` turns false once this preparation is over. */
  prepare(
    { model, content }: UnitDefinition,
    post: (event: PreparationEvent, isCurrent: () => boolean) => void,
  ): void {
    this.release();
    const isCurrent = (): boolean => this.#current === preparation;
    const preparation: Preparation = this.#preparer.begin({
      model,
      content,
      isAdopted: false,
      log: this.#log,
      onProgress: (text) => post({ type: "progress", text }, isCurrent),
    });
    this.#current = preparation;
    const isBatch = model.service?.type === "oneshot";
    void preparation.result
      .then(({ image, network, volumes, devices }): PreparationEvent => {
        if (model.pod) return { type: "prepared", image: podSettings(model.pod, network, volumes) };
        if (model.container === undefined) return { type: "prepared", image: undefined };
        if (image === undefined) throw new Error("this machine cannot provide container images");
        const isConnected = network !== undefined || image.engineImage !== undefined;
        if (!isConnected && model.container.requiresNetwork && !model.container.pod) {
          throw new Error("the unit needs container networking, which is off on this machine");
        }
        if (volumes === undefined && model.container.volumes.length > 0) {
          throw new Error("this machine cannot provide volumes");
        }
        if (devices === undefined && model.container.cdiDevices !== undefined) {
          throw new Error("this machine cannot provide CDI devices");
        }
        const settings = imageSettings(model.container, image, isBatch);
        return {
          type: "prepared",
          image: { ...settings, ...(network && { address: network.address }) },
        };
      })
      .catch(
        (error): PreparationEvent => ({ type: "prepare-failed", message: describeFailure(error) }),
      )
      .then((event) => post(event, isCurrent));
  }

  /** Runs the hooks for a service that an earlier supervisor left running. */
  adopt({ model, content }: UnitDefinition): void {
    const log = this.#log;
    const preparation = this.#preparer.begin({
      model,
      content,
      isAdopted: true,
      log,
      onProgress: () => {},
    });
    this.#current = preparation;
    preparation.result.catch((error: unknown) => {
      if (this.#current !== preparation) return;
      log(`Failed to restore the preparation; the unit keeps running: ${describeFailure(error)}`);
    });
  }

  /**
   * Waits until an adopted service has the results of its hooks. Rejects if a command of its start
   * would have to run without them. Commands of a stop never wait.
   */
  async before(section: ExecSection, signal: AbortSignal = this.#interrupt.signal): Promise<void> {
    const preparation = this.#current;
    if (!preparation || preparation.value || section.startsWith("ExecStop")) return;
    try {
      await abortable(preparation.result, signal);
    } catch (error) {
      if (section !== "ExecStartPost" && section !== "ExecReload") throw error;
    }
  }

  /** Ends the wait in {@link before}, now and until the next preparation: the service is to stop. */
  interrupt(): void {
    this.#interrupt.abort(new Error("the unit is being stopped"));
  }

  release(): void {
    this.#current?.release();
    this.#current = undefined;
    if (this.#interrupt.signal.aborted) this.#interrupt = new AbortController();
  }

  abandon(): void {
    this.#current?.abandon();
    this.#current = undefined;
  }
}
