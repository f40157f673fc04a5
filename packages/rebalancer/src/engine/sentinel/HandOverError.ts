import { Schema } from "effect"

/** The primary was not handed over, or the outcome is not certain. */
export class HandOverError extends Schema.TaggedError<HandOverError>()("HandOverError", {
  /** `refused`: waiting won't help. `notNow`: it may work later. `unknown`: the primary may have changed, and writes may be lost. */
  kind: Schema.Literals(["refused", "notNow", "unknown"]),
  detail: Schema.String
}) {
  override get message(): string {
    return this.detail
  }
}
