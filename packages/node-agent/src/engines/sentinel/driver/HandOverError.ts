import { Schema } from "effect"

/** The primary was not handed over, or the outcome is not certain. */
export class HandOverError extends Schema.TaggedError<HandOverError>()("HandOverError", {
  /**
   * `refused`: waiting won't help. `notNow`: it may work later. `unknown`: it failed after writes were paused, so don't
   * repeat it; `detail` says which state it left.
   */
  kind: Schema.Literals(["refused", "notNow", "unknown"]),
  detail: Schema.String
}) {
  override get message(): string {
    return this.detail
  }
}
