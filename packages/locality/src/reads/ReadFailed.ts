import { Schema } from "effect"

/** A read was refused or took too long. A read changes nothing, so it is always safe to repeat. */
export class ReadFailed extends Schema.TaggedError<ReadFailed>()("ReadFailed", {
  /** `invalid`: the level or `after` is wrong. `timeout`: no response in time. `closed`: the reads were closed. */
  code: Schema.Literals(["invalid", "timeout", "closed"]),
  detail: Schema.String
}) {
  override get message(): string {
    return this.detail
  }
}
